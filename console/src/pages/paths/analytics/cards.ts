// The choices that cards offer, and the rules that keep a card valid while it is edited.
import type { Card, CardType, Metric, Term, Unit } from "../../../api/dashboards";

type Options<T extends string = string> = readonly (readonly [value: T, label: string])[];

export const types: Options<CardType> = [
  ["number", "Number"],
  ["bar", "Bar"],
  ["line", "Line"],
  ["pivot", "Table"],
  ["funnel", "Funnel"],
  ["cohort", "Cohorts"],
  ["attribution", "Attribution"],
];

/** What one path is called in a data source. */
export const nounOf = ({ stages_of, paths }: Pick<Card, "stages_of" | "paths">) =>
  stages_of ? "Entries" : paths ? "Paths" : "Customers";

export const metricsOf = (card: Pick<Card, "stages_of" | "paths">): Options<Metric> => [
  ["paths", nounOf(card)],
  ["events", "Events"],
  ["drop_offs", "Drop-offs"],
  ["conversion", "Conversion rate"],
  ["wait", "Median time to next activity"],
  ["duration", "Median duration"],
  ["sum", "Sum of a variable"],
  ["mean", "Mean of a variable"],
];

export const calendarUnits: Options = [
  ["day", "Day"],
  ["week", "Week"],
  ["month", "Month"],
  ["quarter", "Quarter"],
  ["year", "Year"],
];
const timeUnits: Options = [...calendarUnits, ["weekday", "Day of the week"], ["hour", "Hour of the day"]];

export const axisGroups: readonly (readonly [group: string, axes: Options])[] = [
  ["Event time", timeUnits],
  ["Start of the path", timeUnits.map(([unit, label]) => [`begun_${unit}`, `Start ${label.toLowerCase()}`])],
  [
    "Events",
    [
      ["activity", "Activity"],
      ["next", "Next activity"],
    ],
  ],
  [
    "Whole paths",
    [
      ["first", "First activity"],
      ["last", "Last activity"],
      ["version", "Journey version"],
    ],
  ],
];

export const models: Options = [
  ["linear", "Linear: equal credit for every touch"],
  ["first_touch", "First touch"],
  ["last_touch", "Last touch"],
  ["position_40_20_40", "Position-based: 40 % first, 40 % last"],
  ["decay_half_per_step", "Decay: later touches count more"],
  ["shapley", "Shapley: equal credit for every channel"],
  ["markov_order1", "Markov chain"],
];

export const periods: Options = [
  ["all", "All time"],
  ["today", "Today"],
  ["yesterday", "Yesterday"],
  ["7d", "Last 7 days"],
  ["30d", "Last 30 days"],
  ["90d", "Last 90 days"],
  ["365d", "Last 365 days"],
  ["this_week", "This week"],
  ["last_week", "Last week"],
  ["this_month", "This month"],
  ["last_month", "Last month"],
  ["this_quarter", "This quarter"],
  ["last_quarter", "Last quarter"],
  ["this_year", "This year"],
  ["last_year", "Last year"],
];

export const isTime = (axis = "") => timeUnits.some(([unit]) => axis === unit || axis === `begun_${unit}`);
export const variableOf = (axis = "") => (axis.startsWith("vars.") ? axis.slice(5) : undefined);
export const canSplitFunnel = (axis: string) => /^(vars\.|(first|last|version)$)/.test(axis);
export const hasMetric = ({ type }: Card) => ["number", "bar", "line", "pivot"].includes(type);
export const isMeasured = ({ metric }: Term) => metric === "sum" || metric === "mean";

/** What a card measures: the terms of its formula, or else its own metric. */
const termsOf = (card: Partial<Card>): Term[] => (card.terms ? Object.values(card.terms) : [card]);

/** The variables that a card measures or groups by. */
export const variablesOf = (card: Partial<Card>) => [
  ...termsOf(card).map(({ variable }) => variable),
  variableOf(card.by),
  variableOf(card.split),
];

const isCount = ({ metric = "paths" }: Term) => ["paths", "customers", "events", "drop_offs"].includes(metric);

/** The units that a card can have. Rates and times have their own. */
export function unitsOf(card: Card): "any" | "suffix" | "none" {
  if (card.type === "attribution") return card.variable ? "any" : "none";
  if (!hasMetric(card)) return "none";
  if (card.terms || isMeasured(card)) return "any";
  return isCount(card) ? "suffix" : "none";
}

function unitOf(card: Card): Unit | undefined {
  const { unit } = card;
  const isPlain = typeof unit === "object" && unit.currency === undefined;
  return unitsOf(card) === "any" || (unitsOf(card) === "suffix" && isPlain) ? unit : undefined;
}

/** Whether the period should select events. Other metrics and groupings need whole paths. */
export const canSelectEvents = (card: Card) =>
  hasMetric(card) &&
  termsOf(card).every(({ metric = "paths" }) => ["paths", "customers", "events", "sum", "mean"].includes(metric)) &&
  ![card.by, card.split].some((axis) => /^(begun_|(next|first|last)$)/.test(axis ?? ""));

const isSet = (value: unknown) =>
  value !== undefined && value !== false && (typeof value !== "object" || Object.keys(value ?? {}).length > 0);

const withoutUnset = <T extends object>(keys: T) =>
  Object.fromEntries(Object.entries(keys).filter(([, value]) => isSet(value))) as T;

/** The keys of a term that its metric uses. */
export const measureOf = (term: Term): Term =>
  withoutUnset({
    metric: term.metric,
    activities: term.activities,
    variable: isMeasured(term) ? term.variable : undefined,
  });

/** The keys of a card's type, with defaults where they are required. */
function ownKeys(card: Card): Partial<Card> {
  const { metric, formula, terms, variable, window, steps, strict } = card;
  const [by, split] = [card.by, card.split].map((axis) => (axis === "version" && !card.stages_of ? undefined : axis));
  const measured = terms
    ? { formula, terms: Object.fromEntries(Object.entries(terms).map(([name, term]) => [name, measureOf(term)])) }
    : measureOf(card);
  switch (card.type) {
    case "number":
      return measured;
    case "bar":
    case "pivot":
      return { ...measured, by: by ?? "activity", split };
    case "line":
      return { ...measured, by: isTime(by) ? by : "week", split };
    case "funnel": {
      const over = calendarUnits.some(([unit]) => unit === by) ? by : undefined;
      const limits = !strict && card.step_windows?.some(Boolean) ? card.step_windows : undefined;
      return {
        steps,
        strict,
        window: strict ? undefined : window,
        step_windows: limits && steps?.slice(1).map((_, at) => limits[at] ?? null),
        ...(split !== undefined && canSplitFunnel(split) ? { split } : { by: over }),
      };
    }
    case "cohort":
      return {
        by: by === "month" ? by : "week",
        metric: metric === "conversion" ? metric : undefined,
        periods: card.periods,
      };
    case "attribution":
      return { model: card.model, channels: card.channels, window, variable };
  }
}

/** A draft as it is saved: without the keys and variables that its type doesn't use. */
export function finished(draft: Card): Card {
  const { title, type, wide, paths, stages_of, signals_of, version, details, hide, filter, goals, period } = draft;
  const card: Card = { title, type, wide, paths, stages_of, signals_of, version, details, ...ownKeys(draft) };
  const used = variablesOf(card);
  const isUsed = (name: string) => used.includes(name) || JSON.stringify(filter ?? []).includes(JSON.stringify(name));
  return withoutUnset({
    ...card,
    unit: unitOf({ ...card, unit: draft.unit }),
    goals,
    hide,
    filter,
    variables: Object.fromEntries(Object.entries(draft.variables ?? {}).filter(([name]) => isUsed(name))),
    period,
    period_of: draft.period_of === "events" ? draft.period_of : undefined,
    compare: type === "cohort" ? undefined : draft.compare,
  });
}

/** The choices that a card still needs before it can be computed. */
export const missing = (card: Card): string[] => [
  ...(card.type === "funnel" && !card.steps?.length ? ["a step"] : []),
  ...(termsOf(card).some((term) => isMeasured(term) && !term.variable) ? ["a variable"] : []),
  ...(card.terms && !card.formula?.trim() ? ["a formula"] : []),
  ...(typeof card.unit === "object" && card.unit.suffix?.trim() === "" ? ["a suffix"] : []),
];
