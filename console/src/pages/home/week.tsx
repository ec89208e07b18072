// This week's numbers. Each links to the list of the records that it counts.
import type { Column } from "../../components";
import { RelativeChange } from "../../components/change";
import { formatDate, dayKey, toDate, zoneName } from "../../format/times";
import { call, Executions, type JourneyInfo, useApiQuery, useCount } from "../../api";
import { journeyTotal } from "../../api/analytics/daily";
import type { WithGoals } from "../../api/analytics/goal-periods";
import type { CountByWeekResponse, PeriodCounts } from "../../api/generated/sojourn/v1/weeks_pb";
import {
  type LinkedCount,
  journeyFilterForCount,
  CountLink,
  CountMetric,
  inProgressFilter,
  type Measure,
  recordsForMeasure,
  routeOfGoalCount,
} from "./counts";
import style from "./home.module.css";

export function useWeeklyCounts(workspace: string, when: boolean) {
  const timeZone = zoneName();
  return useApiQuery(
    ["weeks", workspace, timeZone],
    (signal) => call(Executions.method.countByWeek, { workspace, timeZone }, signal, 30_000),
    { every: 30_000, when },
  );
}

/** The count of one period, in one journey or in all. */
export function linkedPeriodCount(
  all: WithGoals<CountByWeekResponse>,
  period: PeriodCounts,
  measure: Measure,
  journey?: string,
): LinkedCount {
  const span =
    period === all.previousToDate
      ? `${toDate(period.from).toISOString()}..${toDate(period.to).toISOString()}`
      : `${dayKey(period.from)}..${dayKey(period.to - 1n)}`;
  return {
    value: journey === undefined ? journeyTotal(period.journeys, measure) : (period.journeys[journey]?.[measure] ?? 0n),
    to:
      routeOfGoalCount(all.goals, measure, journey) ??
      recordsForMeasure(span, measure, journeyFilterForCount([period, ...all.weeks], journey)),
    atLeast: all.atLeast,
  };
}

/** This week's count, and last week's up to the same moment. */
export function weekComparisonOf(all: WithGoals<CountByWeekResponse> | undefined, measure: Measure, journey?: string) {
  const [week, before] = [all?.weeks.at(-1), all?.previousToDate];
  if (!all || !week || !before || (measure === "converted" && !all.goals)) return undefined;
  return {
    now: linkedPeriodCount(all, week, measure, journey),
    before: linkedPeriodCount(all, before, measure, journey),
  };
}

export interface WeekComparison {
  now: LinkedCount;
  before: LinkedCount;
}

function VersusLastWeek({
  pair: { now, before },
  what,
  neutral,
}: {
  pair: WeekComparison;
  what: string;
  neutral: boolean;
}) {
  return (
    <>
      {!now.atLeast && <RelativeChange now={now.value} before={before.value} neutral={neutral} />}
      vs <CountLink count={before} what={`${what} by this time last week`} />
    </>
  );
}

export const COMPARISON_LABEL = "Compared with this time last week";

/** A table cell with this week's count and its change. */
export function WeekCell({
  pair,
  what,
  neutral = false,
}: {
  pair: WeekComparison | undefined;
  what: string;
  neutral?: boolean;
}) {
  return (
    <span className={style.cell}>
      <CountLink count={pair?.now} what={`${what} this week`} />
      {pair && (
        <small>
          <VersusLastWeek pair={pair} what={what} neutral={neutral} />
        </small>
      )}
    </span>
  );
}

export function weekLabel(all: CountByWeekResponse | undefined): string | undefined {
  const week = all?.weeks.at(-1);
  return week && `This week is ${formatDate(week.from)} to ${formatDate(week.to - 1n)} (${all?.timeZone})`;
}

export function WeekMetrics({
  workspace,
  all,
}: {
  workspace: string;
  all: WithGoals<CountByWeekResponse> | undefined;
}) {
  const filter = { ...inProgressFilter, overdue: ["yes"] };
  const late = useCount(workspace, filter).data;
  const overdue: LinkedCount | undefined = late && {
    value: late.count,
    atLeast: late.atLeast,
    to: { page: "executions", filter },
  };
  const renderComparison = (measure: Measure, title: string) => {
    const pair = weekComparisonOf(all, measure);
    return (
      <CountMetric title={`${title} this week`} count={pair?.now}>
        {pair && (
          <>
            <VersusLastWeek pair={pair} what={measure} neutral={false} /> by this time last week
          </>
        )}
      </CountMetric>
    );
  };
  return (
    <>
      {renderComparison("entered", "Entered")}
      {renderComparison("converted", "Converted")}
      <CountMetric title="Deadlines this week" count={weekComparisonOf(all, "due")?.now}>
        <CountLink count={overdue} what="overdue" /> overdue,{" "}
        <CountLink count={all?.nextWeek && linkedPeriodCount(all, all.nextWeek, "due")} what="deadlines next week" />{" "}
        next week
      </CountMetric>
    </>
  );
}

export const weekColumns = (all: CountByWeekResponse | undefined): Column<JourneyInfo>[] => [
  {
    key: "entered",
    title: "Entered this week",
    number: true,
    render: ({ name }) => <WeekCell pair={weekComparisonOf(all, "entered", name)} what={`entered ${name}`} />,
  },
  {
    key: "due",
    title: "Deadlines this week",
    number: true,
    render: ({ name }) => (
      <CountLink count={weekComparisonOf(all, "due", name)?.now} what={`deadlines in ${name} this week`} />
    ),
  },
];
