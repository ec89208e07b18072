// Reads everything that Home shows about one period.
import { useCan } from "../../api/access/can";
import { useDaysWithGoals, useWeeksWithGoals } from "../../api/analytics/goal-periods";
import { useSubscribers } from "../../api/analytics/results";
import { nowMicros, toDate } from "../../format/times";
import type { HomePeriod } from "../../routing";
import { useDays } from "./days";
import { monthRanges, periodWords } from "./period";
import { useHomeRevenue } from "./revenue";
import { useWeeklyCounts } from "./week";

export type Figures = ReturnType<typeof useFigures>;

export function useFigures(workspace: string, period: HomePeriod) {
  const seesReports = useCan("reports.read");
  const words = periodWords[period];
  const byWeek = period === "week";
  const days = Number.parseInt(period) || undefined;
  const isMonth = period === "month" || period === "last-month";
  const month = isMonth ? monthRanges(period, +toDate(nowMicros())) : undefined;

  const range = days === undefined ? month?.current : { days };
  const daily = useDaysWithGoals(workspace, useDays(workspace, range, month?.precededByEarlier));
  const weeks = useWeeksWithGoals(workspace, useWeeklyCounts(workspace, byWeek));

  // The server has said where the period and the one before it start and end.
  const compared = byWeek
    ? [weeks.data?.weeks.at(-1), weeks.data?.previousToDate]
    : [daily.data?.current, daily.data?.previous];
  const spans = compared.flatMap((span) => (span && seesReports ? { from: span.from, to: span.to } : []));
  const { read: results, revenue } = useHomeRevenue(workspace, days, spans, words);
  const subscribers = useSubscribers(workspace, spans);

  return { words, byWeek, daily, weeks, counts: byWeek ? weeks : daily, results, revenue, subscribers };
}
