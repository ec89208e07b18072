/** What a stage does, in the terms that steps need. */
import { customerChangeOf } from "../customer-changes";
import type { Action, Journey, Stage, Transition } from "../model";
import type { Path, Value } from "../nodes";
import { parseCompletionCondition } from "../results";
import { isMap, textOf, valueAt } from "../values";

export const findStageByName = (journey: Journey, name: string | undefined) =>
  journey.stages.find((stage) => stage.name === name);

/** The transitions that leave a stage, including those whose target is still to be chosen. */
export const onwardTransitions = (stage: Stage) => stage.ways.filter(({ stays, to }) => !stays && to !== stage.name);

/** An end stage without actions. Steps go before it, because it is not a step itself. */
export const isEndWithoutActions = (stage: Stage) => stage.end !== undefined && stage.actions.length === 0;

export function hasOnlyKeys(root: Value, path: Path, keys: readonly string[]): boolean {
  const value = valueAt(root, path);
  return isMap(value) && Object.keys(value).every((key) => keys.includes(key));
}

export const entryActions = (stage: Stage) => stage.actions.filter(({ path }) => path[2] === "enter");

/** The actions that run when a customer takes a transition, or when a deadline moves them. */
export const transitionActions = (stage: Stage, way: Transition): Action[] =>
  stage.actions.filter(({ path }) => path.slice(0, -2).join() === way.path.join());

/** Whether one of the stage's conditions tests the result of an action, for which `otherwise` waits. */
export const awaitsResult = (root: Value, stage: Stage) =>
  stage.ways.some(({ path }) => /(?<![\w.])action\.\w/.test(textOf(valueAt(root, [...path, "when"]))));

export const awaitsDate = (root: Value, stage: Stage) =>
  stage.ways.some(({ path }) => valueAt(root, [...path, "at"]) !== undefined);

/** Whether every customer leaves the stage as soon as they have entered it. */
export const leavesAtOnce = (root: Value, stage: Stage) =>
  stage.split !== undefined ||
  (stage.ways.some(({ otherwise }) => otherwise) && !awaitsResult(root, stage) && !awaitsDate(root, stage));

/** The change to the customer that a stage makes last, if all it then waits for is that the change is made. */
export function awaitedCustomerChange(root: Value, stage: Stage): Action | undefined {
  const [way, ...others] = stage.ways;
  const action = entryActions(stage).at(-1);
  if (!way || !action || others.length > 0 || !hasOnlyKeys(root, way.path, ["to", "when"])) return undefined;

  const completion = parseCompletionCondition(valueAt(root, [...way.path, "when"]));
  const isDone = completion !== undefined && "status" in completion && completion.status === "done";
  const isChange = customerChangeOf(valueAt(root, [...action.path, "signal"])) !== undefined;
  return isDone && isChange && completion.name === action.awaited ? action : undefined;
}
