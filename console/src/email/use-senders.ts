import { call, useApiQuery } from "../api";
import type { Template } from "../api/messaging/templates";
import { useMessageTemplates } from "../api/messaging/transactional";

/** The builder does not wait for this service's code. */
const useBroadcasts = (workspace: string) =>
  useApiQuery(
    ["broadcasts", workspace],
    async (signal) =>
      call((await import("../api/audiences/audiences")).Audiences.method.listBroadcasts, { workspace }, signal),
    { every: 30_000 },
  );

/** The journeys and broadcasts that can still send a template, and its transactional emails if it has had any. */
export function useSenders(workspace: string, template: Template | undefined): { journey: string; title?: string }[] {
  const broadcasts = useBroadcasts(workspace).data?.broadcasts ?? [];
  const requested = useMessageTemplates(workspace, 30_000).data?.templates ?? [];
  if (!template) return [];
  const own = broadcasts.filter(({ content, endedAt }) => endedAt === undefined && content?.template === template.name);
  const isRequested = requested.some((one) => one.template === template.name);
  return [...template.usedBy, ...own, ...(isRequested ? [{ journey: `message.${template.name}` }] : [])];
}
