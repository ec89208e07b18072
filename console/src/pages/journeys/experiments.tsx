// The results of a journey's splits and tested emails: one panel each, with earlier periods folded away.
import { Suspense, lazy, useState } from "react";
import { type Column, Notice, Panel, ProgressNote, MutedText, Table, ErrorBox } from "../../components";
import { formatDecimal, formatList, pluralise, formatNumber } from "../../format/numbers";
import { humaniseId, toSentence } from "../../format/states";
import { formatDate } from "../../format/times";
import { useRead } from "../../api";
import { type ExperimentGroup, type ExperimentPeriod, Experiments } from "../../api/analytics/experiments";
import { useLongReport } from "../../api/analytics/long-reports";
import { useWording } from "../../api/signals/wording";
import { signalGoalLabel } from "../../document/wording/sentences";
import { ExperimentMetrics, BaselineComparison, areMetricsComputed } from "./experiment-metrics";
import style from "./experiments.module.css";

const EmailTestPeriod = lazy(() => import("./email-test"));

/** The customers that each group needs before the server names a winner. */
const MIN_CUSTOMERS_PER_GROUP = 100;

/** A difference in rates, in percentage points. */
export const formatPercentagePoints = (fraction: number) =>
  `${fraction < 0 ? "−" : "+"}${formatDecimal(Math.abs(fraction) * 100)}`;

/** Without a goal, an outcome counts as a success. */
const successTitle = ({ goal, outcome }: ExperimentPeriod) =>
  goal === "" && outcome !== "" ? humaniseId(outcome) : "Reached the goal";

const measuresSuccess = ({ goal, outcome, signalGoal }: ExperimentPeriod) =>
  goal !== "" || outcome !== "" || signalGoal !== undefined;

const groupColumns: Column<ExperimentGroup>[] = [
  {
    key: "group",
    title: "Group",
    main: true,
    render: ({ group, holdout }) => (
      <span>
        {humaniseId(group)} {holdout && <MutedText>holdout</MutedText>}
      </span>
    ),
  },
  { key: "share", title: "Share", number: true, render: ({ share }) => `${formatDecimal(share)}%` },
  { key: "customers", title: "Customers", number: true, render: ({ customers }) => formatNumber(customers) },
];

const resultColumns = (period: ExperimentPeriod): Column<ExperimentGroup>[] => [
  { key: "goals", title: successTitle(period), number: true, render: ({ goals }) => formatNumber(goals) },
  {
    key: "rate",
    title: "Rate",
    number: true,
    render: ({ rate }) => (rate === undefined ? "–" : `${formatDecimal(rate * 100)}%`),
  },
  {
    key: "difference",
    title: "Difference (points)",
    number: true,
    render: ({ difference }) => (difference ? formatPercentagePoints(difference.estimate) : "–"),
  },
  {
    key: "interval",
    title: "95% interval",
    number: true,
    render: ({ difference }) =>
      difference ? `${formatPercentagePoints(difference.low)} to ${formatPercentagePoints(difference.high)}` : "–",
  },
  {
    key: "result",
    title: "Result",
    render: ({ baseline, difference }) => <BaselineComparison baseline={baseline} difference={difference} />,
  },
];

export function whyNoWinner(period: ExperimentPeriod): string {
  const { groups, current } = period;
  if (!measuresSuccess(period)) return "Give the journey a goal or a converted end to compare the groups.";
  if (groups.length < 2) return "Only one group has a share, so there is nothing to compare.";
  if (!current) return "No group was clearly ahead.";
  if (groups.some(({ customers }) => customers < MIN_CUSTOMERS_PER_GROUP))
    return `No winner yet: each group needs at least ${MIN_CUSTOMERS_PER_GROUP} customers.`;
  return "No winner yet. You can check as often as you like: the chance of a false winner stays within 5%.";
}

const periodName = ({ versions, publishedAt }: ExperimentPeriod) =>
  `${versions.length === 1 ? "Version" : "Versions"} ${formatList(versions.map(String))}, from ${formatDate(publishedAt)}`;

/** Recommends a winner only once its metrics are known and reliable, and it is behind on none of them. */
function ExperimentVerdict({ period }: { period: ExperimentPeriod }) {
  const { winner, winnerBehindOn, current } = period;
  if (winner === "") return <MutedText>{whyNoWinner(period)}</MutedText>;
  const name = <b>{humaniseId(winner)}</b>;
  if (winnerBehindOn.length > 0)
    return (
      <Notice tone="warn">
        {name} leads on the goal, but is behind on {formatList(winnerBehindOn)}.
      </Notice>
    );
  if (!areMetricsComputed(period) || period.metricsWarning !== "")
    return (
      <MutedText>
        {name} leads on the goal. Check the {period.metrics.length > 0 ? "metrics" : "warning"} before you adopt it.
      </MutedText>
    );
  return (
    <Notice tone="good">
      {name} is the winner.{current && " Publish new shares to send more customers there."}
    </Notice>
  );
}

/** Stands in for the results of a signal goal, which are computed from history. */
function UnavailableResults({ reason }: { reason: string | undefined }) {
  if (!reason) return <MutedText>Counting who reached the goal…</MutedText>;
  return <Notice tone="warn">Couldn’t count who reached the goal: {reason}</Notice>;
}

interface PeriodResultsProps {
  workspace: string;
  split: string;
  period: ExperimentPeriod;
  failure: string | undefined;
}

function PeriodResults({ workspace, split, period, failure }: PeriodResultsProps) {
  const wording = useWording(workspace, undefined);
  const { groups, sampleMismatch, mergesAcross, signalGoal, goalsUnavailable, metrics, metricsWarning } = period;
  const hasResults = measuresSuccess(period) && !goalsUnavailable;
  return (
    <div className={style.period}>
      {signalGoal && <p>Goal: {signalGoalLabel(signalGoal, "the split", wording)}.</p>}
      <Table
        caption={`${humaniseId(split)}: ${periodName(period)}`}
        columns={hasResults ? [...groupColumns, ...resultColumns(period)] : groupColumns}
        rows={groups}
        keyOf={({ group }) => group}
      />
      {goalsUnavailable ? (
        <UnavailableResults reason={period.metricsError || failure} />
      ) : (
        <>
          <ExperimentMetrics period={period} failure={failure} />
          {metrics.length === 0 && metricsWarning !== "" && <Notice tone="warn">{toSentence(metricsWarning)}</Notice>}
          <ExperimentVerdict period={period} />
        </>
      )}
      {sampleMismatch && (
        <Notice tone="warn">The group sizes don’t fit the shares, so the result may be biased.</Notice>
      )}
      {mergesAcross > 0n && (
        <MutedText>{pluralise(mergesAcross, "merge")} joined customers from different groups.</MutedText>
      )}
    </div>
  );
}

export function useExperiments(workspace: string, journey: string) {
  const read = useRead(Experiments.method.get, { workspace, journey, skipMetrics: true }, { every: 10_000 });
  // Metrics and signal goals are computed from history, so the counts are shown without waiting for them.
  const periodsRead = read.data?.experiments.flatMap(({ periods }) => periods) ?? [];
  const needsHistory = periodsRead.some(
    ({ metrics, signalGoal, emailTest }) => metrics.length > 0 || signalGoal || emailTest,
  );
  const full = useLongReport(Experiments.method.get, { workspace, journey }, (response) => response, {
    every: 10_000,
    when: needsHistory,
  });
  const response = needsHistory && full.data && !full.error ? full.data : read.data;
  return { read, full, experiments: response?.experiments };
}

/** An email's test is named after its template or stage, as in `welcome_hello_test2`. */
const emailTestTitle = (name: string) =>
  `A/B test: ${humaniseId(name.replace(/_test(\d*)$/, "_$1").replace(/_$/, ""))}`;

export default function ExperimentPanels({ workspace, journey }: { workspace: string; journey: string }) {
  const { read, full, experiments } = useExperiments(workspace, journey);
  const [kept, setKept] = useState<{ test: string; warnings: string[] }>();
  if (!experiments) return read.error && <ErrorBox error={read.error} again={read.again} />;
  return experiments.map(({ split, periods }) => (
    <Panel key={split} title={periods[0]?.emailTest ? emailTestTitle(split) : `Experiment: ${humaniseId(split)}`}>
      <ProgressNote {...full} />
      {kept?.test === split &&
        kept.warnings.map((warning) => (
          <Notice key={warning} tone="warn">
            {toSentence(warning)}
          </Notice>
        ))}
      {periods.toReversed().map((period, index) => (
        <details key={period.versions[0]} className={style.details} open={period.current || index === 0}>
          <summary>
            {period.emailTest ? `From ${formatDate(period.publishedAt)}` : periodName(period)}{" "}
            {period.current ? <MutedText>· running</MutedText> : period.emailTest && <MutedText>· ended</MutedText>}
          </summary>
          {period.emailTest ? (
            <Suspense>
              <EmailTestPeriod
                workspace={workspace}
                journey={journey}
                test={split}
                period={period}
                results={period.emailTest}
                kept={(warnings) => setKept({ test: split, warnings })}
              />
            </Suspense>
          ) : (
            <PeriodResults workspace={workspace} split={split} period={period} failure={full.error?.title} />
          )}
        </details>
      ))}
    </Panel>
  ));
}
