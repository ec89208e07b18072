// The dialog in which a figure lists the people or orders that it counts.
import type { ReactNode } from "react";
import { createPortal } from "react-dom";
import { Button } from "./button";
import { Dialog, DialogForm } from "./dialog";

export function PeopleDialog({ title, close, children }: { title: string; close: () => void; children: ReactNode }) {
  return createPortal(
    // React passes a portal's events on to the canvas, which has shortcuts.
    <div role="presentation" onKeyDown={(event) => event.stopPropagation()}>
      <Dialog wide title={title} close={close}>
        <DialogForm buttons={<Button onClick={close}>Done</Button>}>{children}</DialogForm>
      </Dialog>
    </div>,
    document.body,
  );
}
