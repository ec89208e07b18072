// The choices that cards offer, and the rules that keep a card valid while it is edited.
import { isUnfinished } from "../../../routing/conditions";
import type {
  Card,
  CardType,
  Metric,
  EventStep,
  MeasureTerm,
  Unit,
  PropertyConditions,
} from "../../../api/analytics/dashboards";
import { DEFAULT_ITEM_LIST, isItemProperty } from "../../../api/analytics/items";
import { PURCHASE_ACTIVITY, PURCHASE_AMOUNT, PURCHASE_CURRENCY } from "../../../api/analytics/purchase";

type LabelledOptions<T extends string = string> = readonly (readonly [value: T, label: string])[];

export const cardTypes: LabelledOptions<CardType> = [
  ["number", "Number"],
  ["bar", "Bar"],
  ["line", "Line"],
  ["pivot", "Table"],
  ["funnel", "Funnel"],
  ["time_to_convert", "Time to convert"],
  ["cohort", "Retention"],
  ["attribution", "Attribution"],
  ["emails", "Emails"],
];

/** What one path is called in a data source. */
export const pathNoun = ({ stages_of, paths }: Pick<Card, "stages_of" | "paths">) =>
  stages_of ? "Entries" : paths ? "Paths" : "Customers";

export const metricOptionsFor = (card: Pick<Card, "stages_of" | "paths">): LabelledOptions<Metric> => [
  ["paths", pathNoun(card)],
  ...(card.stages_of || card.paths ? ([["customers", "Customers"]] as const) : []),
  ["events", "Events"],
  ["drop_offs", "Drop-offs"],
  ["conversion", "Conversion rate"],
  ["wait", "Median time to next activity"],
  ["duration", "Median duration"],
  ["sum", "Sum of a property"],
  ["mean", "Mean of a property"],
  ["distinct", "Distinct count of a property"],
];

export const calendarUnits: LabelledOptions = [
  ["day", "Day"],
  ["week", "Week"],
  ["month", "Month"],
  ["quarter", "Quarter"],
  ["year", "Year"],
];
const timeUnits: LabelledOptions = [...calendarUnits, ["weekday", "Day of the week"], ["hour", "Hour of the day"]];

export const axisGroups: readonly (readonly [group: string, axes: LabelledOptions])[] = [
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

export const attributionModels: LabelledOptions = [
  ["linear", "Linear: equal credit for every touch"],
  ["first_touch", "First touch"],
  ["last_touch", "Last touch"],
  ["position_40_20_40", "Position-based: 40% first, 40% last"],
  ["decay_half_per_step", "Decay: later touches count more"],
  ["shapley", "Shapley: equal credit for every channel"],
  ["markov_order1", "Markov chain"],
];

export const periodOptions: LabelledOptions = [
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

export const isTimeAxis = (axis = "") => timeUnits.some(([unit]) => axis === unit || axis === `begun_${unit}`);
/** The property that is true for a customer's first event of each activity. It is the only one without a prefix. */
export const FIRST_TIME_PROPERTY = "first_time";
/** The property that is true if the customer had this activity before the event. */
export const earlierProperty = (activity: string) => `earlier.${activity}`;
/** Whether a property is true or false, depending on the customer's earlier events. */
export const isHistoryProperty = (property = "") => property === FIRST_TIME_PROPERTY || property.startsWith("earlier.");
export const axisVariable = (axis = "") => (axis.startsWith("vars.") ? axis.slice(5) : undefined);
export const isProperty = (axis = "") => /^(event|customer|group|vars|item|earlier)\./.test(axis);
/** A card's `variable` as a property. */
export const measuredProperty = (variable: string | undefined) =>
  variable === undefined || isProperty(variable) ? variable : `vars.${variable}`;
/** Whether a property is a field or variable, whose value can differ between a customer's events. */
export const isEventData = (property = "") => /^(event|vars)\./.test(property);
export const isPropertyAxis = (axis = "") => isProperty(axis) || axis === FIRST_TIME_PROPERTY;
export const isLifetimeValue = ({ type, metric }: Card) => type === "cohort" && metric === "sum";
export const canSplitFunnel = (axis: string) =>
  (isPropertyAxis(axis) && !isItemProperty(axis)) || ["first", "last", "version"].includes(axis);
export const hasEmails = ({ type, messages }: Card) => type === "emails" || messages === true;
export const hasSteps = ({ type }: Card) => type === "funnel" || type === "time_to_convert";

/** The keys that give another type of card the same data source. */
export function sourceKeysOf(card: Card): Partial<Card> {
  const { paths, stages_of, signals_of } = card;
  return hasEmails(card) ? { messages: true } : { paths, stages_of, signals_of };
}

export interface FunnelStepFields {
  is: readonly string[];
  where?: PropertyConditions;
}

export function stepPartsOf(step: EventStep = []): FunnelStepFields {
  if (typeof step === "string" || "length" in step) return { is: [step].flat() };
  return { is: [step.is ?? []].flat(), where: step.where };
}

/** The shortest way to write a step. It is an empty list if it matches every event. */
export function toShortestStep({ is, where }: FunnelStepFields): EventStep {
  const [first] = is;
  const names = first !== undefined && is.length === 1 ? first : is;
  return isSet(where) ? { ...(is.length > 0 && { is: names }), where } : names;
}

export const hasMetric = ({ type }: Card) => ["number", "bar", "line", "pivot"].includes(type);
export const isSumOrMean = ({ metric }: MeasureTerm) => metric === "sum" || metric === "mean";
export const measuresProperty = (term: MeasureTerm) => isSumOrMean(term) || term.metric === "distinct";

/** What a card measures: the terms of its formula, or else its own metric. */
const measuredTerms = (card: Partial<Card>): MeasureTerm[] => (card.terms ? Object.values(card.terms) : [card]);

/** An entry of a card's `filter` that only tests properties, in the form of `where`. */
export function propertyConditionsOf(filter: unknown): PropertyConditions | undefined {
  if (Object.keys(filter ?? {}).length !== 1) return undefined;
  const { where, vars } = filter as { where?: PropertyConditions; vars?: PropertyConditions };
  if (vars)
    return Object.fromEntries(Object.entries(vars).map(([name, wanted]) => [measuredProperty(name) ?? name, wanted]));
  return Array.isArray(where) ? undefined : where;
}

/** All conditions of a card, including those of its terms, steps and filter. */
const collectConditions = (card: Partial<Card>) =>
  [
    card,
    ...Object.values(card.terms ?? {}),
    ...(card.filter ?? []).map((filter) => ({ where: propertyConditionsOf(filter) })),
    ...[...(card.steps ?? []), card.start, card.return].map((step) => stepPartsOf(step)),
  ].flatMap(({ where }) => Object.entries(where ?? {}));

/** The properties and axes that a card measures, groups by or tests. */
export const referencedProperties = (card: Partial<Card>) => [
  ...measuredTerms(card).map(({ variable }) => measuredProperty(variable)),
  ...collectConditions(card).map(([property]) => property),
  card.by,
  card.split,
  card.same,
  card.channel,
];

const isCount = ({ metric = "paths" }: MeasureTerm) =>
  ["paths", "customers", "events", "drop_offs", "distinct"].includes(metric);

/** The units that a card can have. Rates and times have their own. */
export function allowedUnits(card: Card): "any" | "suffix" | "none" {
  if (card.type === "attribution" || card.type === "emails") return card.variable ? "any" : "none";
  if (isLifetimeValue(card)) return "any";
  if (!hasMetric(card)) return "none";
  if (card.terms || isSumOrMean(card)) return "any";
  return isCount(card) ? "suffix" : "none";
}

function effectiveUnit(card: Card): Unit | undefined {
  const { unit } = card;
  const isPlain = typeof unit === "object" && unit.currency === undefined;
  return allowedUnits(card) === "any" || (allowedUnits(card) === "suffix" && isPlain) ? unit : undefined;
}

/** Whether a card counts only the paths or customers that started in its period, unless it says otherwise. */
export function countsOnlyStartsInPeriod(card: Card): boolean {
  const { metric = "paths", activities, terms } = card;
  const isOfCustomers = pathNoun(card) === "Customers";
  return hasMetric(card) && !terms && ["paths", "customers"].includes(metric) && !(isOfCustomers && activities);
}

const isSet = (value: unknown) =>
  value !== undefined && value !== false && (typeof value !== "object" || Object.keys(value ?? {}).length > 0);

const withoutUnset = <T extends object>(keys: T) =>
  Object.fromEntries(Object.entries(keys).filter(([, value]) => isSet(value))) as T;

/** The keys of a term that its metric uses. */
export const omitUnusedMetricOptions = (term: MeasureTerm): MeasureTerm =>
  withoutUnset({
    metric: term.metric,
    activities: term.activities,
    variable: measuresProperty(term) ? term.variable : undefined,
  });

/** The keys of a card's type, with defaults where they are required. */
function pickTypeKeys(card: Card): Partial<Card> {
  const { metric, formula, terms, variable, window, steps, strict } = card;
  const period = calendarUnits.some(([unit]) => unit === card.by) ? card.by : undefined;
  const isAxisAvailable = (axis?: string) =>
    axis === "version" ? card.stages_of : axis !== "journey" && axis !== "message";
  const [by, split] = [card.by, card.split].map((axis) => (isAxisAvailable(axis) ? axis : undefined));
  const measured = terms
    ? {
        formula,
        terms: Object.fromEntries(
          Object.entries(terms).map(([name, term]) => [
            name,
            withoutUnset({ ...omitUnusedMetricOptions(term), where: term.where }),
          ]),
        ),
      }
    : omitUnusedMetricOptions(card);
  switch (card.type) {
    case "number":
      return measured;
    case "bar":
    case "pivot":
      return { ...measured, by: by ?? "activity", split };
    case "line":
      return { ...measured, by: isTimeAxis(by) ? by : "week", split };
    case "funnel":
    case "time_to_convert": {
      const limits = !strict && card.step_windows?.some(Boolean) ? card.step_windows : undefined;
      const funnel = {
        steps,
        strict,
        same: card.same,
        window: strict ? undefined : window,
        step_windows: limits && steps?.slice(1).map((_, at) => limits[at] ?? null),
      };
      if (card.type === "time_to_convert") return funnel;
      if (split === undefined || !canSplitFunnel(split)) return { ...funnel, by: period };
      const isStep = typeof card.split_at !== "number" || card.split_at <= (steps?.length ?? 0);
      return { ...funnel, split, split_at: isPropertyAxis(split) && isStep ? card.split_at : undefined };
    }
    case "cohort":
      return {
        by: by === "day" || by === "month" ? by : "week",
        metric: metric === "conversion" || metric === "sum" ? metric : undefined,
        variable: metric === "sum" ? variable : undefined,
        periods: card.periods,
        of: card.paths ? card.of : undefined,
        start: card.start,
        return: metric === "conversion" ? undefined : card.return,
      };
    case "attribution":
      return {
        model: card.model,
        credit: card.credit,
        channel: card.channel,
        channels: card.channels,
        window,
        variable,
      };
    case "emails":
      return {
        by: card.by === "journey" ? card.by : period,
        ...(variable && { variable, activities: card.activities, window }),
      };
  }
}

/** Whether a card names the purchase, its amount or its currency anywhere, such as in a step, a term or a filter. */
export function namesPurchase(card: Partial<Card>): boolean {
  const text = JSON.stringify({ ...card, title: "", purchase: undefined });
  const names = [PURCHASE_ACTIVITY, PURCHASE_AMOUNT, PURCHASE_CURRENCY, earlierProperty(PURCHASE_ACTIVITY)];
  return names.some((name) => text.includes(JSON.stringify(name)));
}

/** Whether a card names a property of items anywhere, even in a condition that the editor cannot show. */
export const namesItems = (card: Partial<Card>) => JSON.stringify({ ...card, title: "", items: "" }).includes('"item.');

/** A draft as it is saved: without the keys and variables that its type doesn't use. `kept` are properties that its dashboard needs. */
export function normaliseCard(draft: Card, kept: readonly string[] = []): Card {
  const { title, type, wide, paths, stages_of, signals_of, messages, version, details, where } = draft;
  const { hide, filter, goals, period } = draft;
  const source = type === "emails" ? {} : { paths, stages_of, signals_of, messages, version, details };
  const card: Card = { title, type, wide, ...source, ...pickTypeKeys(draft), where };
  const used = [...referencedProperties(card), ...kept];
  // A filter names a variable without its prefix under `vars`, and with it under `where`.
  const isFiltered = (name: string) => JSON.stringify(filter ?? []).includes(JSON.stringify(name));
  const isUsed = (name: string) => used.includes(`vars.${name}`) || [name, `vars.${name}`].some(isFiltered);
  const usesPurchase = namesPurchase({ ...card, goals, hide, filter });
  const usesItems = namesItems({ ...card, filter }) || kept.some(isItemProperty);
  return withoutUnset({
    ...card,
    unit: effectiveUnit({ ...card, unit: draft.unit }),
    ...(type !== "emails" && { goals, hide, filter }),
    variables: Object.fromEntries(Object.entries(draft.variables ?? {}).filter(([name]) => isUsed(name))),
    purchase: usesPurchase ? draft.purchase : undefined,
    items: usesItems && draft.items !== DEFAULT_ITEM_LIST ? draft.items : undefined,
    period,
    period_of: type === "emails" ? undefined : draft.period_of,
    compare: type === "cohort" ? undefined : draft.compare,
  });
}

/** The choices that a card still needs before it can be computed. */
export const missingChoices = (card: Card): string[] => [
  ...(card.type === "funnel" && !card.steps?.length ? ["a step"] : []),
  ...(measuredTerms(card).some((term) => measuresProperty(term) && !term.variable) ? ["a property"] : []),
  ...(card.type === "time_to_convert" && (card.steps?.length ?? 0) < 2 ? ["two steps"] : []),
  ...(card.credit === "every" && !card.window ? ["a time to look back"] : []),
  ...(card.type === "emails" && card.variable && !card.activities ? ["a purchase"] : []),
  ...(collectConditions(card).some(([, wanted]) => isUnfinished(wanted)) ? ["a value for each condition"] : []),
  ...(card.terms && !card.formula?.trim() ? ["a formula"] : []),
  ...(typeof card.unit === "object" && card.unit.suffix?.trim() === "" ? ["a suffix"] : []),
];
