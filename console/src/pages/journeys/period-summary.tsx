// A journey's results in the last days, each compared with the days before.
import type { ReactNode } from "react";
import { Journeys, useRead } from "../../api";
import { isPeriodFullyCounted, periodCount } from "../../api/analytics/daily";
import { type GetResultsResponse, hasRevenue, ifComplete, spanOf } from "../../api/analytics/results";
import { RelativeChange } from "../../components/change";
import { formatNumber, formatPercent, formatRate } from "../../format/numbers";
import { toDate, zoneName } from "../../format/times";
import type { Filter } from "../../routing";
import { FigureLink } from "../../steps/figures";
import { type Figure, type JourneyResults, recordsOf } from "../../steps/results";
import { RevenueSummary, SummaryRow } from "../../steps/summary";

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

/** Days are not counted by version. */
function DailyFigure({ workspace, days, results, measure }: PeriodProps & { measure: "entered" | "converted" }) {
  const { journey } = results;
  const request = { workspace, journey, days, timeZone: zoneName() };
  const all = useRead(Journeys.method.getDailyCounts, request, { every: 10_000 }).data;
  if (!all?.current) return null;

  const now = periodCount(all.current, measure, journey);
  const before = periodCount(all.previous, measure, journey);
  const span = [`${toDate(all.current.from).toISOString()}..${toDate(all.current.to).toISOString()}`];
  const filter: Filter = measure === "entered" ? { started: span } : { ended: span, outcome: ["converted"] };
  const value = `${formatNumber(now)}${isPeriodFullyCounted(all, all.current) ? "" : "+"}`;
  const earlier = isPeriodFullyCounted(all, all.previous) && (
    <>
      <RelativeChange now={now} before={before} />
      vs {formatNumber(before)}
    </>
  );
  const figure = { value, words: measure, to: recordsOf(results, filter) };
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

export default function PeriodSummary({ canConvert, ...props }: PeriodProps & { canConvert: boolean }) {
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
      {version === undefined && <DailyFigure {...props} measure="entered" />}
      {version === undefined && canConvert && <DailyFigure {...props} measure="converted" />}
      <GoalFigure {...props} />
      {hasRevenue(stored) && <RevenueSummary results={results} period={stored.current} earlier={earlier} />}
    </SummaryRow>
  );
}
