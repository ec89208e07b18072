// The last 7, 30 or 90 days: headline numbers, their trend, and emails.
import { type Column, Notice, Panel, Quiet, Waiting } from "../../components";
import { Areas, Key } from "../../components/chart/areas";
import { SegmentBar, Sparkline } from "../../components/chart/small";
import { EntryTrend } from "../../components/journey-cells";
import { many, number, percent } from "../../format/numbers";
import { clockTime, date, dayKey, moment, parseDay, toDate } from "../../format/times";
import type { JourneyInfo } from "../../api";
import {
  countedDays,
  countIn,
  type Daily,
  type DailyMeasure,
  type DailyPeriod,
  importedIn,
  isComplete,
} from "../../api/analytics/daily";
import { Change, type Count, countedJourneys, CountLink, Figure, InProgress, recordsIn } from "./counts";
import style from "./home.module.css";

const measures = [
  { measure: "entered", name: "Entered", colour: "var(--in-progress)" },
  { measure: "exited", name: "Exited", colour: "var(--lost)" },
  { measure: "converted", name: "Converted", colour: "var(--converted)" },
] as const;

/** Exits are not charted, because their line would obscure entries and conversions. */
const charted = measures.filter(({ measure }) => measure !== "exited");

type Measure = (typeof measures)[number]["measure"];

/** Whether a boundary is at local midnight. The server counts by UTC hour, so it never is in zones such as India's. */
const isMidnight = (at: bigint) => parseDay(dayKey(at))?.getTime() === toDate(at).getTime();

function countOf(all: Daily, period: DailyPeriod | undefined, measure: Measure, journey?: string): Count | undefined {
  if (!period) return undefined;
  const { from, to } = period;
  const span =
    isMidnight(from) && isMidnight(to)
      ? `${dayKey(from)}..${dayKey(to - 1n)}`
      : `${toDate(from).toISOString()}..${toDate(to).toISOString()}`;
  return {
    value: countIn(period, measure, journey),
    to: recordsIn(span, measure, countedJourneys([all.current, all.previous], journey)),
    atLeast: !isComplete(all, period),
  };
}

const seriesOf = (all: Daily, measure: DailyMeasure, journey?: string) =>
  countedDays(all).map((day) => Number(countIn(day, measure, journey)));

export function daysLabel(all: Daily | undefined): string | undefined {
  if (!all?.current) return undefined;
  const { from, to } = all.current;
  const start = isMidnight(from) ? "" : `, with days starting at ${clockTime(from)}`;
  return `${date(from)} to ${date(to - 1n)} (${all.timeZone}${start})`;
}

export function DayFigures({ all, journeys }: { all: Daily | undefined; journeys: readonly JourneyInfo[] }) {
  return (
    <>
      <div className={style.figures}>
        <InProgress journeys={journeys} />
        {measures.map(({ measure, name, colour }) => (
          <Figure
            key={measure}
            title={name}
            count={all && countOf(all, all.current, measure)}
            chart={all && <Sparkline values={seriesOf(all, measure)} colour={colour} />}
          >
            {all && isComplete(all, all.previous) && (
              <>
                <Change
                  now={countIn(all.current, measure)}
                  before={countIn(all.previous, measure)}
                  neutral={measure === "exited"}
                />
                vs <CountLink count={countOf(all, all.previous, measure)} what={`${measure} in the period before`} /> in
                the previous {all.days.length} days
              </>
            )}
          </Figure>
        ))}
      </div>
      {all && !isComplete(all, all.current) && (
        <Notice tone="warn">
          {all.missingShards.length > 0
            ? `These numbers are incomplete because ${many(all.missingShards.length, "shard is", "shards are")} unavailable.`
            : `Daily counts start on ${moment(all.completeSince)}, when the cluster was upgraded. “This week” also covers earlier activity.`}
        </Notice>
      )}
    </>
  );
}

export function DayTrend({ all }: { all: Daily | undefined }) {
  const days = all ? countedDays(all) : [];
  return (
    <Panel
      title="Entries and conversions per day"
      flush
      beside={
        <span className={style.keys}>
          {charted.map(({ name, colour }) => (
            <Key key={name} colour={colour}>
              {name}
            </Key>
          ))}
        </span>
      }
    >
      {!all && <Waiting lines={8} />}
      {all && (
        <Areas
          label={`Entries and conversions on each of the last ${many(days.length, "day")}`}
          places={days.map(({ from }) => date(from))}
          series={charted.map(({ measure, name }) => ({ name, values: seriesOf(all, measure) }))}
          colours={charted.map(({ colour }) => colour)}
          words={number}
          partial={days.map((day, at) => at === days.length - 1 || !isComplete(all, day))}
        />
      )}
    </Panel>
  );
}

const emailMeasures = [
  ["sent", "Sent"],
  ["opened", "Opened"],
  ["clicked", "Clicked"],
] as const;

export function Emails({ all }: { all: Daily }) {
  const sent = countIn(all.current, "sent");
  const { skipped, since } = importedIn(all);
  // Entries reach further back than emails do if they were imported.
  const sentBefore = all.days.some((day) => since !== undefined && day.to <= since && countIn(day, "sent") > 0n);
  const startsLate = since !== undefined && since > (all.current?.from ?? 0n) && !sentBefore;
  return (
    <Panel
      title="Emails"
      beside={<Quiet>{startsLate ? `Since ${moment(since)}` : `Last ${all.days.length} days`}</Quiet>}
    >
      <dl className={style.emails}>
        {emailMeasures.map(([measure, name]) => {
          const count = countIn(all.current, measure);
          // An email from before the period can be opened in it, so a share could exceed the whole.
          const hasShare = measure !== "sent" && sent > 0n && count <= sent;
          return (
            <div key={measure}>
              <dt>{name}</dt>
              <dd>
                <strong>{number(count)}</strong> {hasShare && <Quiet>{percent(count, sent)}</Quiet>}
                <SegmentBar
                  segments={[
                    { key: "part", value: Number(count), colour: "var(--in-progress)" },
                    { key: "rest", value: Number(sent - count), colour: "var(--line)" },
                  ]}
                />
                {isComplete(all, all.previous) && <Change now={count} before={countIn(all.previous, measure)} />}
              </dd>
            </div>
          );
        })}
      </dl>
      {startsLate && <p className={style.note}>Imported history skipped {many(skipped, "earlier message")}.</p>}
    </Panel>
  );
}

export const dayColumns = (all: Daily | undefined): Column<JourneyInfo>[] => [
  {
    key: "entered",
    title: "Entered",
    number: true,
    render: ({ name }) =>
      all && (
        <span className={style.trend}>
          <EntryTrend entries={seriesOf(all, "entered", name)} />
          <CountLink count={countOf(all, all.current, "entered", name)} what={`entered ${name}`} />
        </span>
      ),
  },
  {
    key: "conversions",
    title: "Converted",
    number: true,
    render: ({ name }) => (
      <CountLink count={all && countOf(all, all.current, "converted", name)} what={`converted in ${name}`} />
    ),
  },
];
