// A journey's results in the last days, each compared with the days before.
import type { ReactNode } from "react";
import { Journeys, useCount, useRead } from "../../api";
import { type DailyPeriod, isPeriodFullyCounted, periodCount } from "../../api/analytics/daily";
import { type GetResultsResponse, hasRevenue, ifComplete, spanOf } from "../../api/analytics/results";
import { RelativeChange } from "../../components/change";
import type { Journey } from "../../document/model";
import { formatNumber, formatPercent, formatRate } from "../../format/numbers";
import { toDate, zoneName } from "../../format/times";
import type { Filter } from "../../routing";
import { FigureLink } from "../../steps/figures";
import { type Figure, type JourneyResults, recordsOf } from "../../steps/results";
import { realEntries, RevenueSummary, SummaryRow } from "../../steps/summary";

interface PeriodProps {
  workspace: string;
  days: number;
  results: JourneyResults;
  /** For the same days. */
  stored: GetResultsResponse;
}

const previousDays = (days: number) => `in the previous ${days} days`;

interface ComparedFigureProps extends Pick<PeriodProps, "days" | "results"> {
  figure: Figure;
  /** Missing if the earlier period was not fully counted. */
  earlier: ReactNode;
}

const ComparedFigure = ({ days, results, figure, earlier }: ComparedFigureProps) => (
  <p>
    <FigureLink results={results} figure={figure} />
    {earlier && (
      <small>
        {earlier} {previousDays(days)}
      </small>
    )}
  </p>
);

interface DailyFigureProps extends PeriodProps {
  measure: "entered" | "converted";
  /** Limits the entries. The daily counts cannot, so the executions are counted instead. */
  only?: Filter;
}

/** Days are not counted by version. */
function DailyFigure({ workspace, days, results, measure, only = {} }: DailyFigureProps) {
  const { journey } = results;
  const request = { workspace, journey, days, timeZone: zoneName() };
  const all = useRead(Journeys.method.getDailyCounts, request, { every: 10_000 }).data;

  const filterOf = ({ from = 0n, to = 0n }: Partial<DailyPeriod> = {}): Filter => {
    const span = [`${toDate(from).toISOString()}..${toDate(to).toISOString()}`];
    const ofMeasure = measure === "entered" ? { started: span } : { ended: span, outcome: ["converted"] };
    return { journey: [journey], ...ofMeasure, ...only };
  };
  const isLimited = Object.keys(only).length > 0;
  const when = isLimited && all !== undefined;
  const limitedNow = useCount(workspace, filterOf(all?.current), { when }).data;
  const limitedBefore = useCount(workspace, filterOf(all?.previous), { when }).data;

  const now = isLimited ? limitedNow?.count : periodCount(all?.current, measure, journey);
  const before = isLimited ? limitedBefore?.count : periodCount(all?.previous, measure, journey);
  if (!all || now === undefined) return null;

  const isComplete = isPeriodFullyCounted(all, all.current) && !limitedNow?.atLeast;
  const canCompare = isComplete && isPeriodFullyCounted(all, all.previous) && !limitedBefore?.atLeast;
  const earlier = canCompare && before !== undefined && (
    <>
      <RelativeChange now={now} before={before} />
      vs {formatNumber(before)}
    </>
  );
  const value = `${formatNumber(now)}${isComplete ? "" : "+"}`;
  const figure = { value, words: measure, to: recordsOf(results, filterOf(all.current)) };
  return <ComparedFigure days={days} results={results} figure={figure} earlier={earlier} />;
}

/** The rate of the entries in the period. */
function GoalFigure({ days, results, stored }: PeriodProps) {
  const goal = stored.current?.journeys[results.journey]?.goal;
  if (!stored.current || !goal) return null;

  const { reached, executions } = goal;
  const figure = {
    value: formatPercent(reached, executions),
    words: `reached the goal (${formatNumber(reached)} of ${formatNumber(executions)})`,
    conversions: { period: spanOf(stored.current) },
  };
  const before = ifComplete(stored, stored.previous)?.journeys[results.journey]?.goal;
  const earlier = !!before?.executions && `vs ${formatRate(before.reached, before.executions)}`;
  return <ComparedFigure days={days} results={results} figure={figure} earlier={earlier} />;
}

interface PeriodSummaryProps extends PeriodProps {
  live: Journey | undefined;
  /** Its success is an outcome, rather than a signal goal. */
  canConvert: boolean;
}

export default function PeriodSummary({ live, canConvert, ...props }: PeriodSummaryProps) {
  const { days, results, stored } = props;
  const { journey, version } = results;
  const before = ifComplete(stored, stored.previous);
  const earlier = before && {
    revenue: before.journeys[journey]?.revenue,
    selection: { journey, version, period: spanOf(before) },
    when: previousDays(days),
  };
  return (
    <SummaryRow>
      {version === undefined && <DailyFigure {...props} measure="entered" only={realEntries(results, live).filter} />}
      {version === undefined && canConvert && <DailyFigure {...props} measure="converted" />}
      <GoalFigure {...props} />
      {hasRevenue(stored) && <RevenueSummary results={results} period={stored.current} earlier={earlier} />}
    </SummaryRow>
  );
}
