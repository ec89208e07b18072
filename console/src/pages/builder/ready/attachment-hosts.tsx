// The hosts that a ready journey's attachments come from, which are listed when it is created.
import { call, callWrite } from "../../../api";
import { Workspaces } from "../../../api/workspaces/workspaces";
import { MutedText, Notice } from "../../../components";

/** Adds hosts to the workspace's list. */
export async function allowAttachmentHosts(workspace: string, hosts: readonly string[], actor: string) {
  if (hosts.length === 0) return;
  const current = await call(Workspaces.method.get, { workspace });
  const entries = [...(current.workspace?.attachmentHosts ?? []), ...hosts];
  await callWrite(Workspaces.method.update, { workspace, settings: { attachmentHosts: { entries } }, actor });
}

export function AttachmentHostsNote({ hosts, mayAllow }: { hosts: readonly string[]; mayAllow: boolean }) {
  if (hosts.length === 0) return null;
  const names = hosts.join(" and ");
  return mayAllow ? (
    <MutedText>Switching it on or editing it lets this workspace fetch attachments from {names}.</MutedText>
  ) : (
    <Notice tone="warn">
      Before you switch it on, ask an administrator to add {names} to the attachment hosts in the workspace’s settings.
    </Notice>
  );
}
