// What the journeys earned in the period, according to their goals.
import { Link } from "../../routing";
import { type Column, ErrorBox, Notice } from "../../components";
import type { ApiError } from "../../format/api-error";
import { formatMoney, formatRevenue } from "../../format/money";
import { toSentence } from "../../format/states";
import type { JourneyInfo } from "../../api";
import type { GoalSummary } from "../../api/analytics/goal-periods";
import style from "./home.module.css";

/** The most characters that fit in a headline at its usual size. */
const MAX_HEADLINE_LENGTH = 9;

/** Shows the most common currency as the headline, and the others below it. */
export function RevenueMetric({ title, goals }: { title: string; goals: GoalSummary | undefined }) {
  if (!goals?.current) return null;
  const [main, ...others] = goals.current.revenue;
  const text = main ? formatMoney(main) : "0";
  return (
    <div className={style.figure} data-long={text.length > MAX_HEADLINE_LENGTH || undefined}>
      <span>{title}</span>
      <div>
        <strong>{text}</strong>
      </div>
      <small>{others.length > 0 && `and ${formatRevenue(others)}, `}before refunds, counting each order once</small>
    </div>
  );
}

export function revenueColumns(goals: GoalSummary | undefined): Column<JourneyInfo>[] {
  const period = goals?.current;
  if (!period) return [];
  const render = ({ name }: JourneyInfo) => {
    const revenue = period.journeys[name]?.revenue ?? [];
    return revenue.length > 0 ? <Link to={{ page: "journey", name }}>{formatRevenue(revenue)}</Link> : "–";
  };
  return [{ key: "revenue", title: "Revenue", number: true, render }];
}

/** Moves the journeys with revenue to the front, and otherwise keeps the order. */
export function withEarnersFirst(journeys: JourneyInfo[], goals: GoalSummary | undefined): JourneyInfo[] {
  const hasRevenue = ({ name }: JourneyInfo) => (goals?.current?.journeys[name]?.revenue.length ?? 0) > 0;
  return journeys.toSorted((a, b) => Number(hasRevenue(b)) - Number(hasRevenue(a)));
}

/** Says why the conversions or the revenue may be too low. */
export function GoalProblems({ goals, error }: { goals: GoalSummary | undefined; error: ApiError | undefined }) {
  if (error) return <ErrorBox error={{ ...error, title: "Goals and revenue are missing from these numbers" }} />;
  const [warning] = goals?.warnings ?? [];
  return warning !== undefined && <Notice tone="warn">Goals and revenue: {toSentence(warning)}</Notice>;
}
