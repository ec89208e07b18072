// This week's numbers. Each links to the list of the records that it counts.
import type { ReactNode } from "react";
import { type Filter, Link, type Route } from "../../address";
import { Notice, Spoken } from "../../components";
import { many, number, percent } from "../../words/numbers";
import { date, dayKey, toDate, zoneName } from "../../words/times";
import { call, Executions, useAnswer, useCount } from "../../api";
import type { CountByWeekResponse, PeriodCounts } from "../../api/generated/sojourn/v1/weeks_pb";
import style from "./home.module.css";

export const inside: Filter = { status: ["active", "held"] };

export type Measure = "entered" | "exited" | "converted" | "due";

/** A number and the list of its records. */
export interface Count {
  value: bigint;
  to: Route;
  /** The scan ran out of time, so there may be more. */
  atLeast?: boolean;
}

export function useWeeks(workspace: string) {
  const timeZone = zoneName();
  return useAnswer(
    ["weeks", workspace, timeZone],
    (signal) => call(Executions.method.countByWeek, { workspace, timeZone }, signal, 30_000),
    { every: 30_000 },
  );
}

/** The count of one period, in one journey or in all. */
export function countOf(all: CountByWeekResponse, period: PeriodCounts, measure: Measure, journey?: string): Count {
  const span =
    period === all.previousToDate
      ? `${toDate(period.from).toISOString()}..${toDate(period.to).toISOString()}`
      : `${dayKey(period.from)}..${dayKey(period.to - 1n)}`;
  const order = measure === "entered" ? "started" : measure === "due" ? "due" : "ended";
  const filter: Filter = {
    ...(journey !== undefined && { journey: [journey] }),
    ...(measure === "converted" && { outcome: ["converted"] }),
    [order]: [span],
  };
  return {
    value: (journey === undefined ? period.total : period.journeys[journey])?.[measure] ?? 0n,
    to: { page: "executions", filter, order, newest: order !== "due" || undefined },
    atLeast: all.atLeast,
  };
}

/** This week's count, and last week's up to the same moment. */
export function pairOf(all: CountByWeekResponse | undefined, measure: Measure, journey?: string) {
  const [week, before] = [all?.weeks.at(-1), all?.previousToDate];
  if (!all || !week || !before) return undefined;
  return { now: countOf(all, week, measure, journey), before: countOf(all, before, measure, journey) };
}

/** `what` tells those who cannot see the layout what is counted. */
export function CountLink({ count, what }: { count: Count | undefined; what: string }) {
  if (!count) return "…";
  const text = `${number(count.value)}${count.atLeast ? "+" : ""}`;
  return (
    <Link to={count.to} aria-label={`${text} ${what}`}>
      {text}
    </Link>
  );
}

export interface Pair {
  now: Count;
  before: Count;
}

function Change({ pair: { now, before }, what }: { pair: Pair; what: string }) {
  const difference = now.value - before.value;
  return (
    <>
      {difference !== 0n && before.value > 0n && !now.atLeast && (
        <>
          <span aria-hidden>{difference > 0n ? "▲" : "▼"}</span>
          <Spoken>{difference > 0n ? "up" : "down"}</Spoken> {percent(Math.abs(Number(difference)), before.value)}{" "}
        </>
      )}
      vs <CountLink count={before} what={`${what} by this time last week`} />
    </>
  );
}

export const comparison = "Compared with this time last week";

/** A table cell with this week's count and its change. */
export function WeekCell({ pair, what }: { pair: Pair | undefined; what: string }) {
  return (
    <span className={style.cell}>
      <CountLink count={pair?.now} what={`${what} this week`} />
      {pair && (
        <small>
          <Change pair={pair} what={what} />
        </small>
      )}
    </span>
  );
}

function Figure({ title, count, children }: { title: string; count: Count | undefined; children: ReactNode }) {
  return (
    <div>
      <small>{title}</small>
      <strong>
        <CountLink count={count} what={title.toLowerCase()} />
      </strong>
      <small>{children}</small>
    </div>
  );
}

export function weekLabel(all: CountByWeekResponse | undefined): string | undefined {
  const week = all?.weeks.at(-1);
  return week && `This week is ${date(week.from)} to ${date(week.to - 1n)} (${all?.timeZone})`;
}

interface FiguresProps {
  workspace: string;
  all: CountByWeekResponse | undefined;
  inProgress: bigint;
  journeys: number;
}

export function WeekFigures({ workspace, all, inProgress, journeys }: FiguresProps) {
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
            <Change pair={pair} what={measure} /> by this time last week
          </>
        )}
      </Figure>
    );
  };
  return (
    <>
      <div className={style.figures}>
        <Figure title="In progress" count={{ value: inProgress, to: { page: "executions", filter: inside } }}>
          {many(journeys, "journey")}
        </Figure>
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
