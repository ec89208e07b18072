// The events that a hook could not deliver.
import { call, callWrite } from "../core/client";
import { HookEvents } from "../generated/sojourn/v1/hook_events_pb";

export { type GetHookEventsResponse, HookEvents, type KeptHookEvent } from "../generated/sojourn/v1/hook_events_pb";

export interface ReplayTotals {
  delivered: bigint;
  skipped: bigint;
  failed: bigint;
  reasons: string[];
  oldestAt?: bigint | undefined;
  /** The number of customers who would start each journey. */
  starts: Record<string, bigint>;
}

/** Replays all of a hook's dropped events, and returns the totals. */
export async function replayHook(
  request: { workspace: string; name: string; dryRun?: boolean; actor?: string },
  after = 0n,
): Promise<ReplayTotals> {
  const [method, message] = [HookEvents.method.replay, { ...request, after }];
  const page = await (request.dryRun ? call(method, message) : callWrite(method, message));
  if (page.next === undefined) return page;
  const rest = await replayHook(request, page.next);
  const starts = new Map(Object.entries(rest.starts));
  for (const [journey, count] of Object.entries(page.starts)) starts.set(journey, count + (starts.get(journey) ?? 0n));
  const times = [page.oldestAt, rest.oldestAt].filter((at) => at !== undefined);
  return {
    oldestAt: times.toSorted((a, b) => Number(a - b))[0],
    starts: Object.fromEntries(starts),
    delivered: page.delivered + rest.delivered,
    skipped: page.skipped + rest.skipped,
    failed: page.failed + rest.failed,
    reasons: [...new Set([...page.reasons, ...rest.reasons])].slice(0, 5),
  };
}
