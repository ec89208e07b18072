// Adds signal goals to the counts by day and by week, which know only how executions ended.
import { useMemo } from "react";
import { useCan } from "../access/can";
import { call } from "../core/client";
import { type ReadState, useApiQuery } from "../core/read";
import { type GoalPeriod, Goals } from "../generated/sojourn/v1/goals_pb";
import type { CountByWeekResponse } from "../generated/sojourn/v1/weeks_pb";
import type { DailyCountsResponse } from "./daily";

const REFRESH_MS = 10_000;

interface CountedPeriod {
  from: bigint;
  to: bigint;
  journeys: Record<string, { converted: bigint }>;
}

export interface GoalSummary {
  /** The journeys whose conversions are those of their signal goal. */
  journeys: readonly string[];
  warnings: readonly string[];
}

/** Counts whose `converted` follows each journey's goal, once `goals` is set. */
export type WithGoals<T> = T & { goals?: GoalSummary };

const NO_GOALS: GoalSummary = { journeys: [], warnings: [] };
const NO_ACTIVITY = { entered: 0n, exited: 0n, due: 0n, sent: 0n, opened: 0n, clicked: 0n };

/** A copy in which the journeys with a signal goal have that goal's conversions. */
export function withGoalConversions<P extends CountedPeriod>(
  period: P,
  goalJourneys: readonly string[],
  results: GoalPeriod | undefined,
): P {
  const journeys = { ...period.journeys };
  for (const name of goalJourneys) {
    const converted = results?.journeys[name]?.reached ?? 0n;
    const counts = journeys[name] ?? (converted > 0n ? NO_ACTIVITY : undefined);
    if (counts) journeys[name] = { ...counts, converted };
  }
  return { ...period, journeys };
}

/** The first of `periods` is the current one. Their ends move with the clock, so they are not in the query's key. */
function useGoalPeriods(workspace: string, periods: readonly (CountedPeriod | undefined)[]) {
  const spans = periods.map((period) => ({ from: period?.from ?? 0n, to: period?.to ?? 0n }));
  const starts = spans.map(({ from }) => from).join(" ");
  const seesReports = useCan("reports.read");

  const read = useApiQuery(
    ["goal periods", workspace, starts],
    (signal) => call(Goals.method.listResults, { workspace, periods: spans, allowCounting: true }, signal),
    { every: REFRESH_MS, when: seesReports && periods[0] !== undefined },
  );
  const isLoading = seesReports && !read.data && !read.error;
  const isCounting = read.data !== undefined && read.data.counting && read.data.journeys.length > 0;
  return { results: read.data, error: read.error, isCounting, isPending: isLoading || isCounting };
}

const summarise = (results: GoalSummary | undefined) => results ?? NO_GOALS;

type GoalCounts<T> = ReadState<WithGoals<T>> & { goalError: ReadState<T>["error"]; isCountingGoals: boolean };

export function useDaysWithGoals(
  workspace: string,
  read: ReadState<DailyCountsResponse>,
): GoalCounts<DailyCountsResponse> {
  const all = read.data;
  const { results, error, isCounting, isPending } = useGoalPeriods(workspace, [
    all?.current,
    all?.previous,
    ...(all?.days ?? []),
  ]);

  const data = useMemo(() => {
    if (!all || isPending) return all;
    const goals = summarise(results);
    const merge = <P extends CountedPeriod>(period: P, at: number) =>
      withGoalConversions(period, goals.journeys, results?.periods[at]);
    return {
      ...all,
      goals,
      current: all.current && merge(all.current, 0),
      previous: all.previous && merge(all.previous, 1),
      days: all.days.map((day, at) => merge(day, at + 2)),
    };
  }, [all, results, isPending]);
  return { ...read, data, goalError: results ? undefined : error, isCountingGoals: isCounting };
}

export function useWeeksWithGoals(
  workspace: string,
  read: ReadState<CountByWeekResponse>,
): GoalCounts<CountByWeekResponse> {
  const all = read.data;
  const weeks = all?.weeks ?? [];
  const { results, error, isCounting, isPending } = useGoalPeriods(workspace, [
    weeks.at(-1),
    all?.previousToDate,
    ...weeks,
  ]);

  const data = useMemo(() => {
    if (!all || isPending) return all;
    const goals = summarise(results);
    const merge = <P extends CountedPeriod>(period: P, at: number) =>
      withGoalConversions(period, goals.journeys, results?.periods[at]);
    return {
      ...all,
      goals,
      previousToDate: all.previousToDate && merge(all.previousToDate, 1),
      weeks: all.weeks.map((week, at) => merge(week, at + 2)),
    };
  }, [all, results, isPending]);
  return { ...read, data, goalError: results ? undefined : error, isCountingGoals: isCounting };
}
