// Asks before leaving a page that is still sending a file's rows, because leaving stops it.
import { useLeaveGuard } from "../routing/leave-guard";
import { Button } from "./button";
import { Dialog, DialogForm } from "./dialog";

/** Render it only while the rows are being sent. */
export function RunningJobGuard() {
  const { leave, stay } = useLeaveGuard({ isUnsaved: () => true });
  if (!leave) return null;

  return (
    <Dialog title="Leave before it has finished?" close={stay}>
      <DialogForm
        buttons={
          <>
            <Button look="danger" onClick={leave}>
              Stop and leave
            </Button>
            <Button data-first look="primary" onClick={stay}>
              Stay on this page
            </Button>
          </>
        }
      >
        <p>If you leave now, the remaining rows are left out until you upload the file again.</p>
      </DialogForm>
    </Dialog>
  );
}
