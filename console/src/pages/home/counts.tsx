// Numbers that link to the records that they count.
import type { ReactNode } from "react";
import { type Filter, Link, type Route } from "../../routing";
import { formatNumber } from "../../format/numbers";
import { isGeneratedJourney } from "../../format/states";
import type { GoalSummary } from "../../api/analytics/goal-periods";
import style from "./home.module.css";

export const inProgressFilter: Filter = { status: ["active", "held"] };

export type Measure = "entered" | "exited" | "converted" | "due";

/** A number and the list of its records. */
export interface LinkedCount {
  value: bigint;
  to: Route;
  /** The count is incomplete, so there may be more. */
  atLeast?: boolean;
}

/** The journey filter for a count's link. For a total it is empty, unless broadcasts have to be excluded. */
export function journeyFilterForCount(
  periods: readonly ({ journeys: object } | undefined)[],
  journey?: string,
): string[] {
  if (journey !== undefined) return [journey];
  const all = new Set(periods.flatMap((period) => Object.keys(period?.journeys ?? {})));
  const journeys = [...all].filter((name) => !isGeneratedJourney(name));
  return journeys.length < all.size ? journeys : [];
}

/** The records that a measure counts. `span` is the value of a time filter. */
export function recordsForMeasure(span: string, measure: Measure, journeys: string[]): Route {
  const order = measure === "entered" ? "started" : measure === "due" ? "due" : "ended";
  const filter: Filter = {
    ...(journeys.length > 0 && { journey: journeys }),
    ...(measure === "converted" && { outcome: ["converted"] }),
    [order]: [span],
  };
  return { page: "executions", filter, order, newest: order !== "due" || undefined };
}

/** Where a count of conversions leads if it includes signal goals, whose records cannot be listed. */
export function routeOfGoalCount(
  goals: GoalSummary | undefined,
  measure: Measure,
  journey?: string,
): Route | undefined {
  if (measure !== "converted" || !goals) return undefined;
  if (journey === undefined) return goals.journeys.length > 0 ? { page: "journeys" } : undefined;
  return goals.journeys.includes(journey) ? { page: "journey", name: journey } : undefined;
}

/** A count that links to its records. `what` describes it for screen readers. */
export function CountLink({ count, what }: { count: LinkedCount | undefined; what: string }) {
  if (!count) return "…";
  const text = `${formatNumber(count.value)}${count.atLeast ? "+" : ""}`;
  return (
    <Link to={count.to} className="plain-link" aria-label={`${text} ${what}`}>
      {text}
    </Link>
  );
}

interface HeadlineMetricProps {
  title: string;
  value: ReactNode;
  chart?: ReactNode;
  children: ReactNode;
}

/** A headline number. */
export function HeadlineMetric({ title, value, chart, children }: HeadlineMetricProps) {
  return (
    <div className={style.figure}>
      <span>{title}</span>
      <div>
        <strong>{value}</strong>
        {chart}
      </div>
      <small>{children}</small>
    </div>
  );
}

/** A headline number that links to its records. */
export function CountMetric({ count, ...props }: Omit<HeadlineMetricProps, "value"> & { count?: LinkedCount }) {
  return <HeadlineMetric {...props} value={<CountLink count={count} what={props.title.toLowerCase()} />} />;
}
