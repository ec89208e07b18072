// Journey reports, and the totals and conversion rates derived from them.
import { useQueries } from "@tanstack/react-query";
import { call } from "../core/client";
import { Journeys, type ReportResponse, type StageReport } from "../generated/sojourn/v1/journeys_pb";
import { Status } from "../generated/sojourn/v1/types_pb";
import { toStatusKeyword } from "../executions/list";
import { queryKeyOf } from "../core/read";

/** The most journeys whose reports are requested at once. */
export const MAX_REPORTS = 50;

export interface JourneyReports {
  get: (name: string) => ReportResponse | undefined;
  /** Whether all requested reports have arrived. */
  complete: boolean;
  /** Formats a journey's report with `say`. Returns "…" while it loads, and "–" if it was not requested. */
  text: (name: string, say: (report: ReportResponse) => string) => string;
}

/** The reports of several journeys, by name. Each report reads every shard, so they are polled infrequently. */
export function useReports(workspace: string, names: readonly string[]): JourneyReports {
  const asked = names.slice(0, MAX_REPORTS);
  const answers = useQueries({
    queries: asked.map((journey) => ({
      queryKey: queryKeyOf(Journeys.method.report, { workspace, journey }),
      queryFn: ({ signal }: { signal: AbortSignal }) => call(Journeys.method.report, { workspace, journey }, signal),
      refetchInterval: 10_000,
    })),
  });
  const reports = new Map(answers.flatMap(({ data }) => (data ? [[data.journey, data] as const] : [])));
  return {
    get: (name) => reports.get(name),
    complete: reports.size === asked.length,
    text: (name, say) => {
      const report = reports.get(name);
      return report ? say(report) : asked.includes(name) ? "…" : "–";
    },
  };
}

export interface EndCounts {
  ended: bigint;
  converted: bigint;
}

/** How many executions ended, and how many of them converted. */
export function countEnds(report: ReportResponse): EndCounts {
  let [ended, converted] = [0n, 0n];
  for (const { outcome, count } of report.outcomes) {
    ended += count;
    if (outcome === "converted") converted += count;
  }
  return { ended, converted };
}

/**
 * The last steps, as Path Finder names them, of the executions that converted. Exit rules convert too.
 */
export const conversionSteps = ({ outcomes }: ReportResponse): string[] => [
  ...new Set(
    outcomes
      .filter(({ outcome }) => outcome === "converted")
      .map(({ status, stage }) => (status === Status.COMPLETED ? stage : `${toStatusKeyword(status)}: converted`)),
  ),
];

/** The number of entries into a journey or stage. A migrated execution counts only at its destination. */
export const countEntries = (counts: ReportResponse | StageReport): bigint =>
  ("started" in counts ? counts.started : counts.entered) + counts.migratedIn - counts.migratedOut;

/** The denominator of the conversion rate: all entries, except executions that a customer merge ended. */
export const conversionDenominator = (report: ReportResponse): bigint =>
  report.outcomes
    .filter(({ status, outcome }) => status === Status.STOPPED && outcome === "merged")
    .reduce((rest, { count }) => rest - count, countEntries(report));
