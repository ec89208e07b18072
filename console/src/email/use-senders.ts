import { call, useApiQuery } from "../api";
import { broadcastTitleOf } from "../api/audiences/broadcast-titles";
import type { Template } from "../api/messaging/templates";
import { useMessageTemplates } from "../api/messaging/transactional";
import { formatList } from "../format/numbers";
import { journeyTitle } from "../format/states";

/** The builder does not wait for this service's code. */
const useBroadcasts = (workspace: string) =>
  useApiQuery(
    ["broadcasts", workspace],
    async (signal) =>
      call((await import("../api/audiences/audiences")).Audiences.method.listBroadcasts, { workspace }, signal),
    { every: 30_000 },
  );

/** The journeys and broadcasts that can still send a template, and its transactional emails if it has had any. */
export function useSenders(workspace: string, template: Template | undefined): { journey: string; title: string }[] {
  const broadcasts = useBroadcasts(workspace).data?.broadcasts ?? [];
  const requested = useMessageTemplates(workspace, 30_000).data?.templates ?? [];
  if (!template) return [];
  const own = broadcasts.filter(({ content, endedAt }) => endedAt === undefined && content?.template === template.name);
  const isRequested = requested.some((one) => one.template === template.name);
  const sender = (journey: string, title = "") => ({
    journey,
    title: journeyTitle({ name: journey, title }, () => title),
  });
  return [
    ...template.usedBy.map(({ journey, title }) => sender(journey, title)),
    ...own.map((broadcast) => sender(broadcast.journey, broadcastTitleOf(broadcast))),
    ...(isRequested ? [sender(`message.${template.name}`)] : []),
  ];
}

/** Lists what else sends a template, as in "Welcome and Win-back". Undefined if only this journey does. */
export function useOtherSenders(workspace: string, template: Template | undefined, own: string): string | undefined {
  const others = useSenders(workspace, template).filter(({ journey }) => journey !== own);
  return others.length > 0 ? formatList(others.map(({ title }) => title)) : undefined;
}
