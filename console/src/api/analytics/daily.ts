// Entries, exits and emails by day in the user's time zone. The server keeps these counts, so reading them scans nothing.
import { pluralise } from "../../format/numbers";
import { isGeneratedJourney } from "../../format/states";
import { formatDateTime, zoneName } from "../../format/times";
import type { DailyCounts, DailyPeriod, GetDailyCountsResponse } from "../generated/sojourn/v1/days_pb";
import { Journeys } from "../generated/sojourn/v1/journeys_pb";
import { useRead } from "../core/read";

export type { DailyPeriod };
export type DailyCountsResponse = GetDailyCountsResponse;
export type DailyMeasure = Exclude<keyof DailyCounts, `$${string}`>;

export const useDailyCounts = (workspace: string, range: { days: number; at?: bigint } | undefined) =>
  useRead(
    Journeys.method.getDailyCounts,
    { workspace, ...range, timeZone: zoneName() },
    { every: 10_000, when: range !== undefined },
  );

/** The sum of a measure over all journeys, without broadcasts. */
export const journeyTotal = <M extends string>(counts: Record<string, Record<M, bigint>>, measure: M): bigint =>
  Object.entries(counts).reduce((sum, [name, one]) => (isGeneratedJourney(name) ? sum : sum + one[measure]), 0n);

/** One journey's count, or the total. Only the totals of emails include broadcasts. */
export function periodCount(period: DailyPeriod | undefined, measure: DailyMeasure, journey?: string): bigint {
  if (journey !== undefined) return period?.journeys[journey]?.[measure] ?? 0n;
  const isEmail = ["sent", "sentUntracked", "opened", "clicked"].includes(measure);
  return isEmail ? (period?.total?.[measure] ?? 0n) : journeyTotal(period?.journeys ?? {}, measure);
}

/** Whether the server has counted all of a period. */
export const isPeriodFullyCounted = (all: DailyCountsResponse, period: DailyPeriod | undefined) =>
  period !== undefined && period.from >= all.completeSince && all.missingShards.length === 0;

/** The days that have been counted, at least in part. */
export const countedDays = (all: DailyCountsResponse) => all.days.filter(({ to }) => to > all.completeSince);

/** The messages that imported history did not send, and when real ones started. */
export function importedMessageSummary(all: DailyCountsResponse): { skipped: bigint; since: bigint | undefined } {
  const entries = Object.values(all.imported);
  const starts = entries.flatMap(({ sentSince }) => sentSince ?? []);
  return {
    skipped: entries.reduce((sum, { skipped }) => sum + skipped, 0n),
    since: starts.toSorted((a, b) => Number(a - b))[0],
  };
}

/** Says which period a journey's message counts cover, if its stages also count imported history. */
export function useMessagePeriod(workspace: string, journey: string | undefined): string | undefined {
  const request = { workspace, journey, days: 1 };
  const all = useRead(Journeys.method.getDailyCounts, request, { every: 60_000, when: journey !== undefined }).data;
  const imported = all && journey !== undefined ? importedMessageSummary(all) : undefined;
  if (!imported?.skipped) return undefined;
  const start = imported.since === undefined ? "" : `Message counts start on ${formatDateTime(imported.since)}. `;
  return `${start}Stage counts also include imported history, which skipped ${pluralise(imported.skipped, "message")}.`;
}
