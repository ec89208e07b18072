// A dialog that changes one thing in the email.
import type { ReactNode } from "react";
import { createPortal, flushSync } from "react-dom";
import { Button, Dialog, DialogForm } from "../../components";

interface EditDialogProps {
  title: string;
  verb: string;
  isReady: boolean;
  apply: () => void;
  close: () => void;
  /** Offers to remove what is being edited. */
  remove?: () => void;
  children: ReactNode;
}

export function EditDialog({ title, verb, isReady, apply, close, remove, children }: EditDialogProps) {
  // The text cannot take the focus while the dialog is open.
  const closeAnd = (act: () => void) => {
    flushSync(close);
    act();
  };
  return createPortal(
    // React passes a portal's events on to the block or form that contains it.
    <div
      role="presentation"
      onKeyDown={(event) => event.stopPropagation()}
      onSubmit={(event) => event.stopPropagation()}
    >
      <Dialog title={title} close={close}>
        <DialogForm
          onSubmit={(event) => {
            event.preventDefault();
            if (isReady) closeAnd(apply);
          }}
          onKeyDown={({ key, target, currentTarget }) => {
            if (key === "Enter" && target instanceof HTMLElement && target.isContentEditable)
              currentTarget.requestSubmit();
          }}
          buttons={
            <>
              {remove && (
                <Button look="danger" onClick={() => closeAnd(remove)}>
                  Remove
                </Button>
              )}
              <Button onClick={close}>Cancel</Button>
              <Button type="submit" look="primary" disabled={!isReady}>
                {verb}
              </Button>
            </>
          }
        >
          {children}
        </DialogForm>
      </Dialog>
    </div>,
    document.body,
  );
}
