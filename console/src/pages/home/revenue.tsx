// What emails earned in Home's period.
import { type Column, ErrorBox, Notice } from "../../components";
import type { ApiError } from "../../format/api-error";
import { formatMoney } from "../../format/money";
import { journeyTitle, toSentence } from "../../format/states";
import { zoneName } from "../../format/times";
import type { JourneyInfo } from "../../api";
import type { GoalSummary } from "../../api/analytics/goal-periods";
import { amountsOf, hasRevenue, ifComplete, type ResultsPeriod, spanOf, useResults } from "../../api/analytics/results";
import type { CountByWeekResponse } from "../../api/generated/sojourn/v1/weeks_pb";
import {
  AmountLink,
  CurrencyAmount,
  type EarlierRevenue,
  RevenueCell,
  RevenueComparison,
  SentOnlyNote,
} from "../../revenue/amounts";
import style from "./home.module.css";

/** The most characters that fit in a headline at its usual size. */
const MAX_HEADLINE_LENGTH = 9;

export interface HomeRevenue {
  /** Such as "Last 30 days". */
  title: string;
  current: ResultsPeriod;
  earlier: EarlierRevenue | undefined;
  mainCurrency: string;
}

/** The last `days`, or else the latest of `weeks` once they have loaded. */
export function useHomeRevenue(workspace: string, days: number | undefined, weeks: CountByWeekResponse | undefined) {
  const weekSpans = [weeks?.weeks.at(-1), weeks?.previousToDate].filter((week) => week !== undefined);
  const isByWeek = days === undefined;
  const request = isByWeek
    ? { workspace, periods: weekSpans.map(({ from, to }) => ({ from, to })) }
    : { workspace, days, timeZone: zoneName() };
  const read = useResults(request, !isByWeek || weekSpans.length > 0);

  const results = read.data;
  if (!hasRevenue(results)) return { read };
  const [current, previous] = isByWeek ? results.periods : [results.current, results.previous];
  const before = ifComplete(results, previous);
  const when = isByWeek ? "by this time last week" : `in the previous ${days} days`;
  const revenue: HomeRevenue | undefined = current && {
    title: isByWeek ? "This week" : `Last ${days} days`,
    current,
    earlier: before && { revenue: before.revenue, selection: { period: spanOf(before) }, when },
    mainCurrency: results.mainCurrency,
  };
  return { read, revenue };
}

/** Shows the first currency as the headline, and the others below it. */
export function RevenueMetric({ revenue }: { revenue: HomeRevenue | undefined }) {
  if (!revenue) return null;
  const { current, earlier, mainCurrency } = revenue;
  const [first = { amount: 0, currency: mainCurrency, orders: 0n }, ...others] = amountsOf(current.revenue, "credited");
  const selection = { period: spanOf(current) };
  const headline = { revenue: current.revenue, selection, what: "from emails", currency: first.currency };
  return (
    <div className={style.figure} data-long={formatMoney(first).length > MAX_HEADLINE_LENGTH || undefined}>
      <span>Revenue from emails</span>
      <div>
        <strong>
          <CurrencyAmount {...headline} />
        </strong>
      </div>
      {others.map((other) => (
        <small key={other.currency}>
          and{" "}
          <AmountLink
            amounts={[other]}
            selection={{ ...selection, part: "credited", currency: other.currency }}
            what="from emails"
          />
        </small>
      ))}
      <SentOnlyNote {...headline} />
      {earlier && <RevenueComparison now={first} earlier={earlier} what={headline.what} />}
    </div>
  );
}

export function revenueColumns(revenue: HomeRevenue | undefined): Column<JourneyInfo>[] {
  if (!revenue) return [];
  const { current } = revenue;
  const render = (journey: JourneyInfo) => (
    <RevenueCell
      revenue={current.journeys[journey.name]?.revenue}
      selection={{ journey: journey.name, period: spanOf(current) }}
      what={`from ${journeyTitle(journey)}`}
    />
  );
  return [{ key: "revenue", title: "Revenue", number: true, render }];
}

/** Moves the journeys with revenue to the front, and otherwise keeps the order. */
export function withEarnersFirst(journeys: JourneyInfo[], revenue: HomeRevenue | undefined): JourneyInfo[] {
  const hasEarned = ({ name }: JourneyInfo) =>
    amountsOf(revenue?.current.journeys[name]?.revenue, "credited").length > 0;
  return journeys.toSorted((a, b) => Number(hasEarned(b)) - Number(hasEarned(a)));
}

/** Says why the conversions may be too low. */
export function GoalProblems({ goals, error }: { goals: GoalSummary | undefined; error: ApiError | undefined }) {
  if (error) return <ErrorBox error={{ ...error, title: "Goals are missing from these numbers" }} />;
  const [warning] = goals?.warnings ?? [];
  return warning !== undefined && <Notice tone="warn">Goals: {toSentence(warning)}</Notice>;
}
