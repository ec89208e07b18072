// A period of days: the journeys' outcomes, their trend, and emails.
import { useMemo } from "react";
import { type Column, Notice, Panel, MutedText, LoadingSkeleton } from "../../components";
import { RelativeChange } from "../../components/change";
import { AreaChart, LegendKey } from "../../components/chart/areas";
import { SegmentBar, Sparkline } from "../../components/chart/small";
import { EntryTrend } from "../../components/journey-cells";
import { pluralise, formatNumber, formatPercent } from "../../format/numbers";
import { formatClockTime, formatDate, dayKey, formatDateTime, nowMicros, parseDay, toDate } from "../../format/times";
import type { JourneyInfo } from "../../api";
import {
  countedDays,
  periodCount,
  type DailyCountsResponse,
  type DailyMeasure,
  type DailyPeriod,
  importedMessageSummary,
  isPeriodFullyCounted,
  useDailyCounts,
} from "../../api/analytics/daily";
import type { WithGoals } from "../../api/analytics/goal-periods";
import { trackedCount } from "../../api/messaging/tracking";
import {
  type LinkedCount,
  journeyFilterForCount,
  CountLink,
  CountMetric,
  recordsForMeasure,
  routeOfGoalCount,
} from "./counts";
import style from "./home.module.css";
import type { DayRange, PeriodWords } from "./period";

const measures = [
  { measure: "entered", name: "Entered", colour: "var(--in-progress)" },
  { measure: "converted", name: "Converted", colour: "var(--converted)" },
] as const;

type Measure = (typeof measures)[number]["measure"];

/** The counts of `range`. If `precededByEarlier` is given, they are compared with the days before that instead. */
export function useDays(workspace: string, range: DayRange | undefined, precededByEarlier: DayRange | undefined) {
  const read = useDailyCounts(workspace, range);
  const earlier = useDailyCounts(workspace, precededByEarlier);
  const needsEarlier = precededByEarlier !== undefined;
  return useMemo(() => {
    if (!needsEarlier) return read;
    if (!earlier.data) return earlier;
    return { ...read, data: read.data && { ...read.data, previous: earlier.data.previous } };
  }, [read, earlier, needsEarlier]);
}

/** Whether a boundary is at local midnight. The server counts by UTC hour, so it never is in zones such as India's. */
const isMidnight = (at: bigint) => parseDay(dayKey(at))?.getTime() === toDate(at).getTime();

function linkedPeriodCount(
  all: WithGoals<DailyCountsResponse>,
  period: DailyPeriod | undefined,
  measure: Measure,
  journey?: string,
): LinkedCount | undefined {
  if (!period || (measure === "converted" && !all.goals)) return undefined;
  const { from, to } = period;
  const span =
    isMidnight(from) && isMidnight(to)
      ? `${dayKey(from)}..${dayKey(to - 1n)}`
      : `${toDate(from).toISOString()}..${toDate(to).toISOString()}`;
  return {
    value: periodCount(period, measure, journey),
    to:
      routeOfGoalCount(all.goals, measure, journey) ??
      recordsForMeasure(span, measure, journeyFilterForCount([all.current, all.previous], journey)),
    atLeast: !isPeriodFullyCounted(all, period),
  };
}

const dailySeries = (all: DailyCountsResponse, measure: DailyMeasure, journey?: string) =>
  countedDays(all).map((day) => Number(periodCount(day, measure, journey)));

export function daysLabel(all: DailyCountsResponse | undefined): string | undefined {
  if (!all?.current) return undefined;
  const { from, to } = all.current;
  const start = isMidnight(from) ? "" : `, with days starting at ${formatClockTime(from)}`;
  return `${formatDate(from)} to ${formatDate(to - 1n)} (${all.timeZone}${start})`;
}

interface DayMetricsProps {
  all: WithGoals<DailyCountsResponse> | undefined;
  words: PeriodWords;
}

export const DayMetrics = ({ all, words }: DayMetricsProps) =>
  measures.map(({ measure, name, colour }) => (
    <CountMetric
      key={measure}
      title={name}
      count={all && linkedPeriodCount(all, all.current, measure)}
      chart={all && <Sparkline values={dailySeries(all, measure)} colour={colour} />}
    >
      {all && isPeriodFullyCounted(all, all.previous) && (measure !== "converted" || all.goals) && (
        <>
          <RelativeChange now={periodCount(all.current, measure)} before={periodCount(all.previous, measure)} />
          vs{" "}
          <CountLink
            count={linkedPeriodCount(all, all.previous, measure)}
            what={`${measure} in the period before`}
          />{" "}
          {words.before}
        </>
      )}
    </CountMetric>
  ));

export function MissingCountsNotice({ missingShards, since }: { missingShards: number; since?: bigint }) {
  if (missingShards === 0 && since === undefined) return null;
  return (
    <Notice tone="warn">
      {missingShards > 0
        ? `These numbers are incomplete because ${pluralise(missingShards, "shard is", "shards are")} unavailable.`
        : `Daily counts start on ${formatDateTime(since ?? 0n)}, when the cluster was upgraded. “This week” also covers earlier activity.`}
    </Notice>
  );
}

export function DayTrend({ all }: { all: DailyCountsResponse | undefined }) {
  const days = all ? countedDays(all) : [];
  return (
    <Panel
      title="Entries and conversions per day"
      flush
      beside={
        <span className={style.keys}>
          {measures.map(({ name, colour }) => (
            <LegendKey key={name} colour={colour}>
              {name}
            </LegendKey>
          ))}
        </span>
      }
    >
      {!all && <LoadingSkeleton lines={8} />}
      {all && (
        <AreaChart
          label={`Entries and conversions on each of ${pluralise(days.length, "day")}`}
          places={days.map(({ from }) => formatDate(from))}
          series={measures.map(({ measure, name }) => ({ name, values: dailySeries(all, measure) }))}
          colours={measures.map(({ colour }) => colour)}
          words={formatNumber}
          partial={days.map((day) => day.to > nowMicros() || !isPeriodFullyCounted(all, day))}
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

export function EmailMetrics({ all, words }: { all: DailyCountsResponse; words: PeriodWords }) {
  const sent = periodCount(all.current, "sent");
  const sentUntracked = periodCount(all.current, "sentUntracked");
  const tracked = trackedCount({ sent, sentUntracked });
  const { skipped, since } = importedMessageSummary(all);
  // Entries reach further back than emails do if they were imported.
  const sentBefore = all.days.some((day) => since !== undefined && day.to <= since && periodCount(day, "sent") > 0n);
  const startsLate = since !== undefined && since > (all.current?.from ?? 0n) && !sentBefore;
  return (
    <Panel title="Emails" beside={<MutedText>{startsLate ? `Since ${formatDateTime(since)}` : words.title}</MutedText>}>
      <dl className={style.emails}>
        {emailMeasures.map(([measure, name]) => {
          const count = periodCount(all.current, measure);
          if (sent > 0n && tracked === 0n && count === 0n) {
            return (
              <div key={measure}>
                <dt>{name}</dt>
                <dd>
                  <MutedText>Not tracked</MutedText>
                </dd>
              </div>
            );
          }

          const whole = measure === "sent" ? sent : tracked;
          // An email from before the period can be opened in it, so a share could exceed the whole.
          const hasShare = measure !== "sent" && whole > 0n && count <= whole;
          return (
            <div key={measure}>
              <dt>{name}</dt>
              <dd>
                <strong>{formatNumber(count)}</strong>{" "}
                {hasShare && <MutedText>{formatPercent(count, whole)}</MutedText>}
                <SegmentBar
                  segments={[
                    { key: "part", value: Number(count), colour: "var(--in-progress)" },
                    { key: "rest", value: Number(whole - count), colour: "var(--line)" },
                  ]}
                />
                {isPeriodFullyCounted(all, all.previous) && (
                  <RelativeChange now={count} before={periodCount(all.previous, measure)} />
                )}
              </dd>
            </div>
          );
        })}
      </dl>
      {tracked > 0n && sentUntracked > 0n && (
        <p className={style.note}>
          Open and click rates leave out {formatNumber(sentUntracked)} sent without tracking.
        </p>
      )}
      {startsLate && <p className={style.note}>Imported history skipped {pluralise(skipped, "earlier message")}.</p>}
    </Panel>
  );
}

export const dayColumns = (all: WithGoals<DailyCountsResponse> | undefined): Column<JourneyInfo>[] => [
  {
    key: "entered",
    title: "Entered",
    number: true,
    render: ({ name }) =>
      all && (
        <span className={style.trend}>
          <EntryTrend entries={dailySeries(all, "entered", name)} />
          <CountLink count={linkedPeriodCount(all, all.current, "entered", name)} what={`entered ${name}`} />
        </span>
      ),
  },
  {
    key: "conversions",
    title: "Converted",
    number: true,
    render: ({ name }) => (
      <CountLink count={all && linkedPeriodCount(all, all.current, "converted", name)} what={`converted in ${name}`} />
    ),
  },
];
