// The edits that change what counts as a journey's success.
import { amountOf, keyOf } from "../../api/signals/meanings";
import { itemPaths, textOf, type Value, type ValueMap, valueAt } from "../../document";
import { type SignalSelection, forRevenue } from "../../document/wording/events";
import { type BusinessEvent, type Meanings, noMeanings } from "../../document/wording/vocabulary";
import { combineEdits, type Edit, planJourneyEdit, setOrRemove } from "./edits";
import { selectionAt, setSelection } from "./selection";
import { printMeantField } from "./signal-data/meant-fields";

const DEFAULT_GOAL_PERIOD = "7d";
const SIGNALS_PATH = ["goal", "on"];

export const isPurchase = ({ meaning }: BusinessEvent) =>
  ["order.placed", "payment.received", "deal.won"].includes(meaning);

const revenueKeys = ["amount", "currency", "once_per"] as const;

/** The goal's keys for the purchases of a selection. An order counts once, however many signals report it. */
export function revenueOf({ events, types }: SignalSelection): Partial<Record<(typeof revenueKeys)[number], string>> {
  const purchases = events.filter(isPurchase);
  const all = [...new Set([...events.flatMap(({ on }) => on), ...types])];
  const amount = printMeantField(purchases, all, amountOf);
  const currency = amount && printMeantField(purchases, all, ({ fields }) => fields["currency"]);
  const isOnlyPurchases = types.length === 0 && purchases.length === events.length;
  return { amount, currency, once_per: isOnlyPurchases ? printMeantField(purchases, all, keyOf) : undefined };
}

/** Changes the goal's signals. Its revenue follows them, except for the keys that the author has set differently. */
export const setGoalSelection = (selection: SignalSelection, meanings: Meanings): Edit =>
  planJourneyEdit((_, root) => {
    const before = revenueOf(selectionAt(root, SIGNALS_PATH, meanings));
    const after = revenueOf(selection);
    const follows = (key: (typeof revenueKeys)[number]) =>
      [undefined, before[key]].includes(valueAt(root, ["goal", key]) as string | undefined);
    const keys = revenueKeys.filter((key) => follows(key) && (key !== "currency" || follows("amount")));
    return combineEdits(
      setSelection(SIGNALS_PATH, selection),
      ...keys.map((key) => setOrRemove(["goal", key], after[key])),
    );
  });

/** The signals and filter of the first exit rule that converts on a signal. That is almost always the goal. */
function convertingTrigger(root: Value): ValueMap | undefined {
  const rule = itemPaths(root, ["exit"])
    .map((path) => valueAt(root, path))
    .find((one) => valueAt(one, ["outcome"]) === "converted" && valueAt(one, ["on"]) !== undefined);
  const on = valueAt(rule, ["on"]);
  const where = valueAt(rule, ["where"]);
  return on === undefined ? undefined : { on, ...(where !== undefined && { where }) };
}

/**
 * Replaces the goal with a signal: `event`, or else that of an exit which converts. It keeps the period if that is a
 * plain duration.
 */
export function chooseSignalGoal(meanings = noMeanings, event?: BusinessEvent): Edit {
  const replaceGoal = planJourneyEdit((_, root) => {
    const period = valueAt(root, ["goal", "within"]);
    const within = typeof period === "string" ? period : DEFAULT_GOAL_PERIOD;
    return setOrRemove(["goal"], { ...((!event && convertingTrigger(root)) || { on: [] }), within });
  });
  const addRevenue = planJourneyEdit((_, root) => {
    const selection = selectionAt(root, SIGNALS_PATH, meanings);
    const events = forRevenue(event ? [event] : selection.events);
    return events.length > 0 ? setGoalSelection({ ...selection, events }, meanings) : undefined;
  });
  return combineEdits(replaceGoal, addRevenue);
}

/** Replaces the goal with a stage, and keeps its period. */
export const chooseStageGoal = (stage: string): Edit =>
  planJourneyEdit((_, root) => {
    if (textOf(valueAt(root, ["goal", "stage"])) !== "") return setOrRemove(["goal", "stage"], stage);
    const within = valueAt(root, ["goal", "within"]);
    return setOrRemove(["goal"], { stage, ...(within !== undefined && { within }) });
  });

/** A currency is invalid without an amount, so it goes too. */
export const removeGoalAmount: Edit = combineEdits(
  setOrRemove(["goal", "currency"], undefined),
  setOrRemove(["goal", "amount"], undefined),
);
