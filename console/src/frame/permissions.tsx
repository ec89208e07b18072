// Gives the pages the user's permissions in the current workspace.
import { type ReactNode, useCallback } from "react";
import { type PermissionCheck, PermissionContext, requiredPermission, useRoute, type WorkspaceRoute } from "../routing";
import { useSession } from "../api/access/session";
import { EmptyState, Page, Panel } from "../components";

export function PermissionsProvider({ children }: { children: ReactNode }) {
  const { can } = useSession();
  const { workspace } = useRoute();
  const canHere = useCallback<PermissionCheck>(
    (permission) => permission === undefined || can(permission, permission.startsWith("cluster.") ? "*" : workspace),
    [can, workspace],
  );
  return <PermissionContext value={canHere}>{children}</PermissionContext>;
}

export function NoAccessPage({ place }: { place: WorkspaceRoute }) {
  return (
    <Page title="No access" named="No access">
      <Panel>
        <EmptyState title="You don’t have access to this page">
          You need the permission <code>{requiredPermission(place)}</code>. An administrator can give you a profile that
          has it.
        </EmptyState>
      </Panel>
    </Page>
  );
}
