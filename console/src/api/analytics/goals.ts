// Whether journeys worked: the results of signal goals, and the one rate that every page shows for a journey.
import { useQueries } from "@tanstack/react-query";
import type { Journey } from "../../document/model";
import { canConvert } from "../../document/success";
import { useCan } from "../access/can";
import { call } from "../core/client";
import { queryKeyOf, useRead } from "../core/read";
import { type GetGoalResponse, Goals } from "../generated/sojourn/v1/goals_pb";
import type { JourneyInfo, ReportResponse } from "../generated/sojourn/v1/journeys_pb";
import { useJourneys } from "../journeys/journey";
import { conversionDenominator, countEnds, type JourneyReports } from "./reports";

export type { GetGoalResponse };

const REFRESH_MS = 10_000;

export interface SuccessRate {
  measure: "goal" | "converted";
  successes: bigint;
  entries: bigint;
  /** Some signals may be missing from history. */
  mayBeLow: boolean;
}

/** The server also warns if nothing counts as a purchase, which does not affect the rate. */
export const rateWarnings = ({ warnings }: GetGoalResponse) =>
  warnings.filter((warning) => !warning.startsWith("no signal type counts as a purchase"));

/** A signal goal takes precedence over the outcome. Undefined while loading, and if the journey measures neither. */
export function successRateOf(
  live: Journey | undefined,
  report: ReportResponse | undefined,
  results: GetGoalResponse | undefined,
): SuccessRate | undefined {
  if (live?.goalSignals) {
    if (!results?.goal || results.counting) return undefined;
    const mayBeLow = rateWarnings(results).length > 0;
    return { measure: "goal", successes: results.reached, entries: results.executions, mayBeLow };
  }

  if (!live || !report) return undefined;
  // An earlier version, or an operator, may have ended executions as converted.
  const { converted } = countEnds(report);
  if (converted === 0n && !canConvert(live)) return undefined;
  return { measure: "converted", successes: converted, entries: conversionDenominator(report), mayBeLow: false };
}

/** The results of the live version's signal goal, for the executions of one version or of all. */
export const useGoalResults = (workspace: string, journey: string, version: number | undefined, when: boolean) =>
  useRead(Goals.method.get, { workspace, journey, version, allowCounting: true }, { every: REFRESH_MS, when });

/** Looks up the rates of the journeys in a list. */
export function useSuccessRates(workspace: string, journeys: readonly JourneyInfo[], reports: JourneyReports) {
  const seesReports = useCan("reports.read");
  const versionOf = ({ name, liveVersion }: JourneyInfo) => ({ name, version: liveVersion });
  const find = useJourneys(workspace, seesReports ? journeys.map(versionOf) : []);

  const withGoal = journeys.filter((info) => find(versionOf(info))?.goalSignals).map(({ name }) => name);
  const requestFor = (journey: string) => ({ workspace, journey, allowCounting: true });
  const answers = useQueries({
    queries: withGoal.map((journey) => ({
      queryKey: queryKeyOf(Goals.method.get, requestFor(journey)),
      queryFn: ({ signal }: { signal: AbortSignal }) => call(Goals.method.get, requestFor(journey), signal),
      refetchInterval: REFRESH_MS,
    })),
  });

  return (info: JourneyInfo) =>
    successRateOf(find(versionOf(info)), reports.get(info.name), answers[withGoal.indexOf(info.name)]?.data);
}
