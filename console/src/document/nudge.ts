// Recognises the journeys that Path Finder generates to nudge customers who stop.
import type { Value } from "./nodes";
import { isMap, listOf, valueAt } from "./values";

/** The name of a nudge's experiment. */
export const NUDGE_SPLIT = "nudge";
/** The signal with which a nudge claims a customer for its email or holdout, so that no other does for a while. */
export const NUDGE_CLAIMED_SIGNAL = "path_finder.nudge.claimed";
export const NUDGE_EMAIL_INTERVAL_DAYS = 30;

const stagesOf = (definition: Value) => listOf(valueAt(definition, ["stages"]));
const actionsOf = (definition: Value) => stagesOf(definition).flatMap((stage) => listOf(valueAt(stage, ["enter"])));

function isNudgeSplit(split: Value | undefined) {
  const groups = listOf(valueAt(split, ["groups"])).map((group) => valueAt(group, ["group"]));
  return valueAt(split, ["name"]) === NUDGE_SPLIT && groups.includes("email") && groups.includes("holdout");
}

export const isNudge = (definition: Value) =>
  stagesOf(definition).some((stage) => isNudgeSplit(valueAt(stage, ["split"])));

/** Whether a nudge was generated before steps had an order, so that going back ends it. */
export const isOutdatedNudge = (definition: Value) =>
  isNudge(definition) &&
  !actionsOf(definition).some((action) => valueAt(action, ["signal", "type"]) === NUDGE_CLAIMED_SIGNAL) &&
  !listOf(valueAt(definition, ["entry"])).some((rule) => valueAt(rule, ["history"]) === false);

/** The keys of a nudge's first email. */
export const nudgeEmailOf = (definition: Value) =>
  actionsOf(definition)
    .map((action) => valueAt(action, ["email"]))
    .find(isMap);
