// This week's numbers. Each links to the list of the records that it counts.
import { type Column, Notice } from "../../components";
import { many } from "../../format/numbers";
import { date, dayKey, toDate, zoneName } from "../../format/times";
import { call, Executions, type JourneyInfo, useAnswer, useCount } from "../../api";
import { journeyTotal } from "../../api/analytics/daily";
import type { CountByWeekResponse, PeriodCounts } from "../../api/generated/sojourn/v1/weeks_pb";
import {
  Change,
  type Count,
  countedJourneys,
  CountLink,
  Figure,
  InProgress,
  inside,
  type Measure,
  recordsIn,
} from "./counts";
import style from "./home.module.css";

export function useWeeks(workspace: string, when: boolean) {
  const timeZone = zoneName();
  return useAnswer(
    ["weeks", workspace, timeZone],
    (signal) => call(Executions.method.countByWeek, { workspace, timeZone }, signal, 30_000),
    { every: 30_000, when },
  );
}

/** The count of one period, in one journey or in all. */
export function countOf(all: CountByWeekResponse, period: PeriodCounts, measure: Measure, journey?: string): Count {
  const span =
    period === all.previousToDate
      ? `${toDate(period.from).toISOString()}..${toDate(period.to).toISOString()}`
      : `${dayKey(period.from)}..${dayKey(period.to - 1n)}`;
  return {
    value: journey === undefined ? journeyTotal(period.journeys, measure) : (period.journeys[journey]?.[measure] ?? 0n),
    to: recordsIn(span, measure, countedJourneys([period, ...all.weeks], journey)),
    atLeast: all.atLeast,
  };
}

/** This week's count, and last week's up to the same moment. */
export function pairOf(all: CountByWeekResponse | undefined, measure: Measure, journey?: string) {
  const [week, before] = [all?.weeks.at(-1), all?.previousToDate];
  if (!all || !week || !before) return undefined;
  return { now: countOf(all, week, measure, journey), before: countOf(all, before, measure, journey) };
}

export interface Pair {
  now: Count;
  before: Count;
}

function Versus({ pair: { now, before }, what, neutral }: { pair: Pair; what: string; neutral: boolean }) {
  return (
    <>
      {!now.atLeast && <Change now={now.value} before={before.value} neutral={neutral} />}
      vs <CountLink count={before} what={`${what} by this time last week`} />
    </>
  );
}

export const comparison = "Compared with this time last week";

/** A table cell with this week's count and its change. */
export function WeekCell({ pair, what, neutral = false }: { pair: Pair | undefined; what: string; neutral?: boolean }) {
  return (
    <span className={style.cell}>
      <CountLink count={pair?.now} what={`${what} this week`} />
      {pair && (
        <small>
          <Versus pair={pair} what={what} neutral={neutral} />
        </small>
      )}
    </span>
  );
}

export function weekLabel(all: CountByWeekResponse | undefined): string | undefined {
  const week = all?.weeks.at(-1);
  return week && `This week is ${date(week.from)} to ${date(week.to - 1n)} (${all?.timeZone})`;
}

interface FiguresProps {
  workspace: string;
  all: CountByWeekResponse | undefined;
  journeys: readonly JourneyInfo[];
}

export function WeekFigures({ workspace, all, journeys }: FiguresProps) {
  const filter = { ...inside, overdue: ["yes"] };
  const late = useCount(workspace, filter).data;
  const overdue: Count | undefined = late && {
    value: late.count,
    atLeast: late.atLeast,
    to: { page: "executions", filter },
  };
  const compared = (measure: Measure, title: string) => {
    const pair = pairOf(all, measure);
    return (
      <Figure title={`${title} this week`} count={pair?.now}>
        {pair && (
          <>
            <Versus pair={pair} what={measure} neutral={measure === "exited"} /> by this time last week
          </>
        )}
      </Figure>
    );
  };
  return (
    <>
      <div className={style.figures}>
        <InProgress journeys={journeys} />
        {compared("entered", "Entered")}
        {compared("exited", "Exited")}
        {compared("converted", "Converted")}
        <Figure title="Deadlines this week" count={pairOf(all, "due")?.now}>
          <CountLink count={overdue} what="overdue" /> overdue,{" "}
          <CountLink count={all?.nextWeek && countOf(all, all.nextWeek, "due")} what="deadlines next week" /> next week
        </Figure>
      </div>
      {all && all.missingShards.length > 0 && (
        <Notice tone="warn">
          These numbers are incomplete because {many(all.missingShards.length, "shard is", "shards are")} unavailable.
        </Notice>
      )}
    </>
  );
}

export const weekColumns = (all: CountByWeekResponse | undefined): Column<JourneyInfo>[] => [
  {
    key: "entered",
    title: "Entered this week",
    number: true,
    render: ({ name }) => <WeekCell pair={pairOf(all, "entered", name)} what={`entered ${name}`} />,
  },
  {
    key: "exited",
    title: "Exited this week",
    number: true,
    render: ({ name }) => <WeekCell pair={pairOf(all, "exited", name)} what={`exited ${name}`} neutral />,
  },
  {
    key: "due",
    title: "Deadlines this week",
    number: true,
    render: ({ name }) => <CountLink count={pairOf(all, "due", name)?.now} what={`deadlines in ${name} this week`} />,
  },
];
