// Converts between cards and the addresses of Path Finder and Activity.
import { parseCondition, parseFilterConditions, type PathMetric, type PathsRoute, type Route } from "../../../routing";
import { parsePropertyConditions } from "../../../routing/conditions";
import type { Card, CardRecords, Metric } from "../../../api/analytics/dashboards";
import { dayKey, toMicros, parseDay } from "../../../format/times";
import { normaliseCard, hasEmails, isTimeAxis } from "./cards";

export const cardMetricsByPathMetric: Record<PathMetric, Metric> = {
  customers: "paths",
  times: "events",
  ends: "drop_offs",
  goal: "conversion",
  wait: "wait",
  duration: "duration",
  sum: "sum",
  mean: "mean",
};

/** A card's data source, as in an address. */
export const cardSourceParams = (card: Card) => ({
  of: card.paths,
  stages: card.stages_of,
  model: card.signals_of,
  messages: hasEmails(card) || undefined,
  version: card.version,
  details: card.details,
});

/** The list of the paths behind a number. `selection` is the `config` that belongs to it, and `label` says which number it is. */
export function recordsRouteForNumber(
  card: Card,
  selection: string,
  { condition }: CardRecords,
  label: string,
  audience?: string,
): Route {
  const { filter = [], ...config } = JSON.parse(selection) as { filter?: unknown[] };
  return {
    page: "records",
    ...cardSourceParams(card),
    config: JSON.stringify({ ...config, filter: [...filter, JSON.parse(condition)] }),
    label,
    audience,
  };
}

/** The rows and columns of a report in Explore, and whether it can be drawn as lines. */
export function exploreAxes({ rows = "activity", columns = "month" }: PathsRoute) {
  const across = columns === "none" ? undefined : columns;
  return { rows, columns: across, canDraw: isTimeAxis(across) || isTimeAxis(rows) };
}

function toFunnelCard(place: PathsRoute): Omit<Card, "title"> {
  // Older links omit a window of 30 days.
  const { step, mode = "window", within = "30d", funnel = "" } = place;
  const keys = parseCondition(funnel);
  const older = { steps: step, strict: mode === "strict", window: mode === "window" ? within : undefined };
  return {
    ...(typeof keys === "object" ? (keys as Partial<Card>) : older),
    type: "funnel",
    where: parsePropertyConditions(place),
  };
}

function metricCardOf(place: PathsRoute): Omit<Card, "title"> {
  const { rows, columns, canDraw } = exploreAxes(place);
  const measured = {
    metric: cardMetricsByPathMetric[place.figure ?? "customers"],
    variable: place.variable,
    activities: place.count,
    where: parsePropertyConditions(place),
  };
  if (place.as !== "drawing" || !canDraw) return { type: "pivot", wide: true, ...measured, by: rows, split: columns };
  return {
    type: "line",
    ...measured,
    ...(isTimeAxis(columns) ? { by: columns, split: rows } : { by: rows, split: columns }),
  };
}

/** A page's conditions. Its first and last day stay dates, so that they are in the time zone of the card's own days. */
function toCardFilter(place: PathsRoute): unknown[] {
  const { where, since = "", until = "" } = place;
  // Invalid conditions become a filter, which the server rejects with an explanation.
  const only = [
    ...(place.only ?? []),
    ...(where === undefined || parsePropertyConditions(place) ? [] : [JSON.stringify(where)]),
  ];
  const [first, end] = [parseDay(since), parseDay(until, 1)].map((day) => day && dayKey(toMicros(day)));
  const others = parseFilterConditions({ only, since: first ? undefined : since });
  return first || end ? [...others, { begun: { from: first, to: end } }] : others;
}

/** A funnel's period selects its first steps, whereas Explore follows the dates of the other views. */
function cardTimeSettings(place: PathsRoute): Pick<Card, "filter" | "period" | "period_of"> {
  const { view, during, since, until } = place;
  if (view !== "funnel")
    return { filter: toCardFilter(place), period: during, period_of: during ? "events" : undefined };
  if (during) return { filter: toCardFilter(place), period: during };
  const period = until !== undefined || parseDay(since ?? "") ? `${since ?? ""}..${until ?? ""}` : since;
  return { filter: toCardFilter({ ...place, since: undefined, until: undefined }), period };
}

/** The card that shows the same as a report or funnel in Path Finder. */
export const routeToCard = (title: string, place: PathsRoute): Card =>
  normaliseCard({
    title,
    paths: place.of,
    stages_of: place.stages,
    signals_of: place.model,
    messages: place.messages,
    version: (place.stages && place.version) || undefined,
    details: place.stages !== undefined && place.details,
    hide: place.hide,
    ...cardTimeSettings(place),
    goals: place.goal === undefined ? undefined : [place.goal],
    ...(place.view === "funnel" ? toFunnelCard(place) : metricCardOf(place)),
  });
