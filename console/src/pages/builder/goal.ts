// The edits that change what counts as a journey's success.
import { itemPaths, textOf, type Value, type ValueMap, valueAt } from "../../document";
import { combineEdits, type Edit, planJourneyEdit, setOrRemove } from "./edits";

const DEFAULT_GOAL_PERIOD = "7d";

/** The signals and filter of the first exit rule that converts on a signal. That is almost always the goal. */
function convertingTrigger(root: Value): ValueMap | undefined {
  const rule = itemPaths(root, ["exit"])
    .map((path) => valueAt(root, path))
    .find((one) => valueAt(one, ["outcome"]) === "converted" && valueAt(one, ["on"]) !== undefined);
  const on = valueAt(rule, ["on"]);
  const where = valueAt(rule, ["where"]);
  return on === undefined ? undefined : { on, ...(where !== undefined && { where }) };
}

/** Replaces the goal with a signal. It keeps the period if that is a plain duration. */
export const chooseSignalGoal: Edit = planJourneyEdit((_, root) => {
  const period = valueAt(root, ["goal", "within"]);
  const within = typeof period === "string" ? period : DEFAULT_GOAL_PERIOD;
  return setOrRemove(["goal"], { ...(convertingTrigger(root) ?? { on: [] }), within });
});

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
