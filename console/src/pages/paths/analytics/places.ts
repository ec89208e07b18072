// Converts between cards and the addresses of Path Finder and Records.
import { conditionsOf, type PathFigure, type PathsPlace, type Route } from "../../../address";
import type { Card, CardRecords, Metric } from "../../../api/dashboards";
import { dayKey, micros, parseDay } from "../../../words/times";
import { secondsOf, usual } from "../funnel";
import { finished, isTime } from "./cards";

export const figureMetrics: Record<PathFigure, Metric> = {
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
export const sourceOf = ({ paths, stages_of, signals_of, version, details }: Card) => ({
  of: paths,
  stages: stages_of,
  model: signals_of,
  version,
  details,
});

/** The list of the paths behind a number. `selection` is the `config` that belongs to it, and `label` says which number it is. */
export function recordsBehind(card: Card, selection: string, { condition }: CardRecords, label: string): Route {
  const { filter = [], ...config } = JSON.parse(selection) as { filter?: unknown[] };
  return {
    page: "records",
    ...sourceOf(card),
    config: JSON.stringify({ ...config, filter: [...filter, JSON.parse(condition)] }),
    label,
  };
}

/** The rows and columns of a report in Explore, and whether it can be drawn as lines. */
export function axesOf({ rows = "activity", columns = "month" }: PathsPlace) {
  const across = columns === "none" ? undefined : columns;
  return { rows, columns: across, canDraw: isTime(across) || isTime(rows) };
}

function funnelOf({ step, mode = "window", within = usual }: PathsPlace): Omit<Card, "title"> {
  const window = mode === "window" ? `${secondsOf(within) ?? secondsOf(usual)}s` : undefined;
  return { type: "funnel", steps: step, strict: mode === "strict", window };
}

function figureOf(place: PathsPlace): Omit<Card, "title"> {
  const { rows, columns, canDraw } = axesOf(place);
  const measured = { metric: figureMetrics[place.figure ?? "customers"], variable: place.variable };
  if (place.as !== "drawing" || !canDraw) return { type: "pivot", wide: true, ...measured, by: rows, split: columns };
  return {
    type: "line",
    ...measured,
    ...(isTime(columns) ? { by: columns, split: rows } : { by: rows, split: columns }),
  };
}

/** A page's conditions. Its first and last day stay dates, so that they are in the time zone of the card's own days. */
function filterOf({ only, since = "", until = "" }: PathsPlace): unknown[] {
  const [first, end] = [parseDay(since), parseDay(until, 1)].map((day) => day && dayKey(micros(day)));
  const others = conditionsOf({ only, since: first ? undefined : since });
  return first || end ? [...others, { begun: { from: first, to: end } }] : others;
}

/** The card that shows the same as a report or funnel in Path Finder. */
export const cardOf = (title: string, place: PathsPlace): Card =>
  finished({
    title,
    paths: place.of,
    stages_of: place.stages,
    signals_of: place.model,
    version: (place.stages && place.version) || undefined,
    details: place.stages !== undefined && place.details,
    hide: place.hide,
    // A funnel's own page reads its days in the user's time zone, and the two must agree.
    filter: place.view === "funnel" ? conditionsOf(place) : filterOf(place),
    ...(place.during && { period: place.during, period_of: "events" }),
    goals: place.goal === undefined ? undefined : [place.goal],
    ...(place.view === "funnel" ? funnelOf(place) : figureOf(place)),
  });
