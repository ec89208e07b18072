import { callWrite, refreshAll } from "../api";
import { useSession } from "../api/access/session";
import { workspaceDisplayName, type Workspace, Workspaces, WorkspaceState } from "../api/workspaces/workspaces";
import { Button, EmptyState, ErrorBox, Page, Panel, useWrite } from "../components";
import { currentUserName } from "../format/me";
import { formatDateTime, nowMicros } from "../format/times";

function DeletedWorkspace({ workspace }: { workspace: Workspace }) {
  const { name, state, eraseAt = 0n } = workspace;
  const mayRestore = useSession().can("workspace.delete", name);
  const { submit, busy, error } = useWrite(async () => {
    await callWrite(Workspaces.method.restore, { workspace: name, actor: currentUserName() });
    await refreshAll();
  });
  const title = `${workspaceDisplayName(workspace)} has been deleted`;
  if (state !== WorkspaceState.DELETED || eraseAt <= nowMicros())
    return <EmptyState title={title}>It can’t be restored.</EmptyState>;
  const restore = (
    <Button look="primary" disabled={busy} onClick={() => submit()}>
      Restore workspace
    </Button>
  );
  return (
    <>
      <EmptyState title={title} action={mayRestore && restore}>
        A super administrator can restore it until {formatDateTime(eraseAt)}. After that, its customers are erased.
      </EmptyState>
      {error && <ErrorBox error={error} />}
    </>
  );
}

export default function WorkspaceUnavailable({ name, deleted }: { name: string; deleted?: Workspace }) {
  return (
    <Page title="Workspace unavailable" named="Workspace unavailable">
      <Panel>
        {deleted ? (
          <DeletedWorkspace workspace={deleted} />
        ) : (
          <EmptyState title={`Workspace ${name} doesn’t exist, or you don’t have access to it`}>
            Choose another workspace from the menu, or ask an administrator for access.
          </EmptyState>
        )}
      </Panel>
    </Page>
  );
}
