// What emails earned in Home's period.
import { ErrorBox, Notice } from "../../components";
import type { ApiError } from "../../format/api-error";
import { formatMoney } from "../../format/money";
import { formatPercent } from "../../format/numbers";
import { toSentence } from "../../format/states";
import { zoneName } from "../../format/times";
import type { GoalSummary } from "../../api/analytics/goal-periods";
import { amountsOf, hasRevenue, ifComplete, type ResultsPeriod, spanOf, useResults } from "../../api/analytics/results";
import {
  AmountLink,
  CurrencyAmount,
  type EarlierRevenue,
  RevenueComparison,
  SentOnlyNote,
} from "../../revenue/amounts";
import { HeadlineMetric } from "./counts";
import style from "./home.module.css";
import type { PeriodWords } from "./period";

/** The most characters that fit in a headline at its usual size. */
const MAX_HEADLINE_LENGTH = 9;

export interface HomeRevenue {
  /** Such as "Last 30 days". */
  title: string;
  current: ResultsPeriod;
  /** Absent, like `earlier`, if its sums are no longer kept. */
  previous: ResultsPeriod | undefined;
  earlier: EarlierRevenue | undefined;
  mainCurrency: string;
}

/** The last `days`, or else the two `periods` once they are known. */
export function useHomeRevenue(
  workspace: string,
  days: number | undefined,
  periods: { from: bigint; to: bigint }[],
  words: PeriodWords,
) {
  const request = days === undefined ? { workspace, periods } : { workspace, days, timeZone: zoneName() };
  const read = useResults(request, days !== undefined || periods.length > 0);

  const results = read.data;
  if (!hasRevenue(results)) return { read };
  const [current, before] = days === undefined ? results.periods : [results.current, results.previous];
  const previous = ifComplete(results, before);
  const revenue: HomeRevenue | undefined = current && {
    title: words.title,
    current,
    previous,
    earlier: previous && { revenue: previous.revenue, selection: { period: spanOf(previous) }, when: words.before },
    mainCurrency: results.mainCurrency,
  };
  return { read, revenue };
}

/** Shows the first currency as the headline, and the others below it. */
export function RevenueMetric({ revenue }: { revenue: HomeRevenue }) {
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

/** Currencies are never added, so this is the share in the currency of the headline. */
export function SalesShareMetric({ revenue: { current, earlier } }: { revenue: HomeRevenue }) {
  const [{ currency } = { currency: "" }] = [
    ...amountsOf(current.revenue, "credited"),
    ...amountsOf(current.revenue, "total"),
  ];
  const shareOf = (revenue: EarlierRevenue["revenue"]) => {
    const { credited, total } = revenue?.find((one) => one.currency === currency) ?? {};
    return total?.amount ? formatPercent(credited?.amount ?? 0, total.amount) : undefined;
  };

  const sales = amountsOf(current.revenue, "total").filter((amount) => amount.currency === currency);
  const before = shareOf(earlier?.revenue);
  return (
    <HeadlineMetric title="Share of sales" value={shareOf(current.revenue) ?? "–"}>
      {sales.length === 0 ? (
        "No paid orders"
      ) : (
        <>
          of <AmountLink amounts={sales} selection={{ period: spanOf(current), currency }} what="in sales" /> in sales
        </>
      )}
      {before && (
        <div>
          vs {before} {earlier?.when}
        </div>
      )}
    </HeadlineMetric>
  );
}

/** Says why the conversions may be too low. */
export function GoalProblems({ goals, error }: { goals: GoalSummary | undefined; error: ApiError | undefined }) {
  if (error) return <ErrorBox error={{ ...error, title: "Goals are missing from these numbers" }} />;
  const [warning] = goals?.warnings ?? [];
  return warning !== undefined && <Notice tone="warn">Goals: {toSentence(warning)}</Notice>;
}
