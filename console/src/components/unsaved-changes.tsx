// Asks before unsaved changes are lost.
import type { KeyboardEvent } from "react";
import { createPortal } from "react-dom";
import type { WorkspaceRoute } from "../routing";
import { useLeaveGuard } from "../routing/leave-guard";
import { Button } from "./button";
import { Dialog, DialogForm } from "./dialog";

interface UnsavedChangesDialogProps {
  title: string;
  stay: () => void;
  discard: () => void;
  /** Leaves while the tab keeps the changes. */
  keep?: () => void;
}

export function UnsavedChangesDialog({ title, stay, discard, keep }: UnsavedChangesDialogProps) {
  // After a dialog that Escape opened, browsers let the next Escape close the editor below it too.
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== "Escape") return;
    event.preventDefault();
    stay();
  };
  return (
    <div role="presentation" onKeyDown={onKeyDown}>
      <Dialog title={title} close={stay}>
        <DialogForm
          buttons={
            <>
              <Button look="danger" onClick={discard}>
                Discard changes
              </Button>
              {keep && <Button onClick={keep}>Leave for now</Button>}
              <Button data-first look="primary" onClick={stay}>
                Keep editing
              </Button>
            </>
          }
        >
          <p>
            Your changes have not been saved.
            {keep && " If you leave for now, they wait here until you close this tab."}
          </p>
        </DialogForm>
      </Dialog>
    </div>
  );
}

interface LeaveGuardProps {
  isUnsaved: () => boolean;
  staysOpen?: (to: WorkspaceRoute) => boolean;
  /** Removes the changes from the tab's storage. Absent if they are not stored, so that leaving always loses them. */
  forget?: () => void;
}

/** Covers links, the browser's Back and Forward, reloading, and closing the tab. */
export function LeaveGuard({ isUnsaved, staysOpen, forget }: LeaveGuardProps) {
  const { leave, stay } = useLeaveGuard({ isUnsaved, staysOpen });
  if (!leave) return null;

  const discard = () => {
    forget?.();
    leave();
  };
  // The guard may be inside a form, which cannot contain another.
  return createPortal(
    <UnsavedChangesDialog title="Leave without saving?" stay={stay} discard={discard} keep={forget && leave} />,
    document.body,
  );
}
