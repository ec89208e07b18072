// Gives a new server's first workspace, which nobody creates, the time zone of whoever sets it up.
import { useEffect } from "react";
import { useCan } from "../routing";
import { callWrite, refreshAll } from "../api";
import { Workspaces } from "../api/workspaces/workspaces";
import { currentUserName } from "../format/me";
import { zoneName } from "../format/times";

export function useFirstTimeZone(workspace: string, isNew: boolean) {
  const mayChange = useCan("workspace.write");
  useEffect(() => {
    if (!isNew || !mayChange) return;
    const request = { workspace, settings: { timeZone: zoneName() }, actor: currentUserName() };
    // If this fails, the workspace stays in UTC, and its pages say so.
    callWrite(Workspaces.method.update, request).then(refreshAll, () => undefined);
  }, [workspace, isNew, mayChange]);
}
