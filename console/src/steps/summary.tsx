// A live journey's entries, goal and revenue, above its canvas.
import type { ReactNode } from "react";
import { Status } from "../api";
import type { SuccessRate } from "../api/analytics/goals";
import { type ResultsPeriod, spanOf } from "../api/analytics/results";
import { useWording } from "../api/signals/wording";
import { Explanation } from "../components";
import type { Journey } from "../document/model";
import { firstStages } from "../document/steps/graph";
import { isEndWithoutActions } from "../document/steps/stages";
import { valueAt } from "../document/values";
import { goalAchievement } from "../document/wording/sentences";
import { formatNumber, formatPercent, pluralise } from "../format/numbers";
import { creditedCurrencies, CurrencyAmount, CurrencyNotes, type EarlierRevenue } from "../revenue/amounts";
import { type Filter, useRoute } from "../routing";
import { FigureLink } from "./figures";
import { type Figure, IN_PROGRESS, type JourneyResults, countFigure, recordsOf } from "./results";
import style from "./summary.module.css";

/** Leaves out the runs that a second trigger ends at once, such as a refund that came before its order. */
export function realEntries(results: JourneyResults, live: Journey | undefined): { count: bigint; filter: Filter } {
  const starts = live ? firstStages(live) : [];
  const neutralEnds = starts.filter((stage) => isEndWithoutActions(stage) && stage.end === "neutral");
  const ends = neutralEnds.length === starts.length ? [] : neutralEnds;
  const { started, flows, stages, outcomes, messages } = results.report;
  // An earlier version may have had such a stage.
  const isFormerEnd = (stage: string) =>
    live?.stages.every(({ name }) => name !== stage) &&
    outcomes.some((one) => one.stage === stage && one.status === Status.COMPLETED && one.outcome === "neutral") &&
    messages.length > 0 &&
    messages.every((message) => message.stage !== stage);
  const endsAtOnce = (stage: string) => ends.some(({ name }) => name === stage) || isFormerEnd(stage);

  // Whoever entered a stage without moving there started in it.
  const entered = stages.filter(({ stage }) => endsAtOnce(stage)).reduce((sum, stage) => sum + stage.entered, 0n);
  const moved = flows.filter(({ to }) => endsAtOnce(to)).reduce((sum, { count }) => sum + count, 0n);
  const unused = entered - moved;

  const visited = stages.map(({ stage }) => stage).filter((stage) => !endsAtOnce(stage));
  return { count: started - unused, filter: unused > 0n ? { visited } : {} };
}

function successFigure(results: JourneyResults, rate: SuccessRate, achievement: string): Figure {
  const { measure, successes, entries, mayBeLow } = rate;
  return {
    value: `${mayBeLow ? "At least " : ""}${formatPercent(successes, entries)}`,
    words: `${measure === "goal" ? achievement : "converted"} (${formatNumber(successes)} of ${formatNumber(entries)})`,
    ...(measure === "goal" ? { conversions: {} } : { to: recordsOf(results, { outcome: ["converted"] }) }),
  };
}

interface RevenueSummaryProps {
  results: JourneyResults;
  /** Without it, the revenue is that of all time. */
  period?: ResultsPeriod;
  earlier?: EarlierRevenue;
}

/** One figure for each currency. */
export function RevenueSummary({ results: { journey, version, earned }, period, earlier }: RevenueSummaryProps) {
  const revenue = (period ? period.journeys[journey] : earned)?.revenue;
  const props = { revenue, selection: { journey, version, period: period && spanOf(period) }, what: "revenue" };
  return creditedCurrencies(revenue, earlier).map((currency) => (
    <p key={currency}>
      <b>
        <CurrencyAmount {...props} currency={currency} />
      </b>{" "}
      revenue <CurrencyNotes {...props} currency={currency} earlier={earlier} />
    </p>
  ));
}

export const SummaryRow = ({ children }: { children: ReactNode }) => (
  <div className={style.summary} role="group" aria-label="Results">
    {children}
    <Explanation />
  </div>
);

interface SummaryProps {
  results: JourneyResults;
  /** The version whose goal applies. */
  live: Journey | undefined;
  rate: SuccessRate | undefined;
}

export function JourneySummary({ results, live, rate }: SummaryProps) {
  const wording = useWording(useRoute().workspace, live?.definition);
  const { report, version } = results;
  const achievement = goalAchievement(valueAt(live?.definition, ["goal"]), wording);
  const entries = realEntries(results, live);
  const figures: Figure[] = [
    ...countFigure(entries.count, "entered", { to: recordsOf(results, entries.filter) }),
    ...(rate && rate.entries > 0n ? [successFigure(results, rate, achievement)] : []),
    ...countFigure(report.active, "in progress", { to: recordsOf(results, IN_PROGRESS) }),
    ...(version === undefined ? [] : countFigure(report.migratedIn, "migrated in")),
    ...(version === undefined ? [] : countFigure(report.migratedOut, "migrated out")),
  ];
  if (figures.length + report.missingShards.length === 0) return null;

  return (
    <SummaryRow>
      {figures.map((figure, index) => (
        // A figure must keep its place, and any open list, while its value changes.
        // oxlint-disable-next-line react/no-array-index-key
        <p key={index}>
          <FigureLink results={results} figure={figure} />
        </p>
      ))}
      <RevenueSummary results={results} />
      {report.missingShards.length > 0 && <p>Excludes {pluralise(report.missingShards.length, "unavailable shard")}</p>}
    </SummaryRow>
  );
}
