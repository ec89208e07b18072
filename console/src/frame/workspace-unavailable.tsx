import { change, refreshAll } from "../api";
import { useSession } from "../api/access/session";
import { titleOf, type Workspace, Workspaces, WorkspaceState } from "../api/workspaces/workspaces";
import { Button, Empty, ErrorBox, Page, Panel, useWrite } from "../components";
import { myName } from "../format/me";
import { moment, now } from "../format/times";

function Deleted({ workspace }: { workspace: Workspace }) {
  const { name, state, eraseAt = 0n } = workspace;
  const mayRestore = useSession().can("workspace.delete", name);
  const { submit, busy, error } = useWrite(async () => {
    await change(Workspaces.method.restore, { workspace: name, actor: myName() });
    await refreshAll();
  });
  const title = `${titleOf(workspace)} has been deleted`;
  if (state !== WorkspaceState.DELETED || eraseAt <= now()) return <Empty title={title}>It can’t be restored.</Empty>;
  const restore = (
    <Button look="primary" disabled={busy} onClick={() => submit()}>
      Restore workspace
    </Button>
  );
  return (
    <>
      <Empty title={title} action={mayRestore && restore}>
        A super administrator can restore it until {moment(eraseAt)}. After that, its customers are erased.
      </Empty>
      {error && <ErrorBox error={error} />}
    </>
  );
}

export default function Unavailable({ name, deleted }: { name: string; deleted?: Workspace }) {
  return (
    <Page title="Workspace unavailable" named="Workspace unavailable">
      <Panel>
        {deleted ? (
          <Deleted workspace={deleted} />
        ) : (
          <Empty title={`Workspace ${name} doesn’t exist, or you don’t have access to it`}>
            Choose another workspace from the menu, or ask an administrator for access.
          </Empty>
        )}
      </Panel>
    </Page>
  );
}
