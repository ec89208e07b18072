// Gives the pages the user's permissions in the current workspace.
import { type ReactNode, useCallback } from "react";
import { type Can, CanContext, needsOf, useRoute, type WorkspaceRoute } from "../routing";
import { useSession } from "../api/access/session";
import { Empty, Page, Panel } from "../components";

export function Permissions({ children }: { children: ReactNode }) {
  const { can } = useSession();
  const { workspace } = useRoute();
  const canHere = useCallback<Can>(
    (permission) => permission === undefined || can(permission, permission.startsWith("cluster.") ? "*" : workspace),
    [can, workspace],
  );
  return <CanContext value={canHere}>{children}</CanContext>;
}

export function NoAccess({ place }: { place: WorkspaceRoute }) {
  return (
    <Page title="No access" named="No access">
      <Panel>
        <Empty title="You don’t have access to this page">
          You need the permission <code>{needsOf(place)}</code>. An administrator can give you a profile that has it.
        </Empty>
      </Panel>
    </Page>
  );
}
