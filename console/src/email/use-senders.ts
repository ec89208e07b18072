import { useRead } from "../api";
import { Audiences } from "../api/audiences/audiences";
import type { Template } from "../api/messaging/templates";

/** The journeys and broadcasts that can still send a template. */
export function useSenders(workspace: string, template: Template | undefined): { journey: string; title?: string }[] {
  const broadcasts = useRead(Audiences.method.listBroadcasts, { workspace }, { every: 30_000 }).data?.broadcasts ?? [];
  if (!template) return [];
  const own = broadcasts.filter(({ content, endedAt }) => endedAt === undefined && content?.template === template.name);
  return [...template.usedBy, ...own];
}
