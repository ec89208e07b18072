// What an edit of steps must clear up, so that the journey still does what its cards say.
import {
  type Journey,
  type Stage,
  type Value,
  applyChanges,
  parseJourney,
  removeAtPath,
  valueAt,
} from "../../../document";
import { reachableStages } from "../../../document/steps/graph";
import { entryActions, isEndWithoutActions, leavesAtOnce } from "../../../document/steps/stages";
import { type Edit, combineEdits, planJourneyEdit, planStageEdit, setOrRemove } from "../edits";

/** The `only_in_stage` keys of the messages that are withdrawn as soon as they are created. */
const doomedMessageKeys = (journey: Journey, root: Value) =>
  journey.stages
    .filter((stage) => leavesAtOnce(root, stage))
    .flatMap((stage) => entryActions(stage).map(({ path, kind }) => ({ stage, key: [...path, kind, "only_in_stage"] })))
    .filter(({ key }) => valueAt(root, key) === true);

const UNTIED_NOTICE = "No wait follows the message any more, so it is now sent even if the customer has moved on.";

/** A message that is tied to its stage would never go out once the stage has lost its wait, so the tie is removed. */
export const withMessagesKept = (edit: Edit): Edit =>
  planJourneyEdit((before, rootBefore) => (text) => {
    const result = edit(text);
    const untie = planJourneyEdit((journey, root) => {
      const earlier = doomedMessageKeys(before, rootBefore);
      const now = doomedMessageKeys(journey, root);
      if (now.length <= earlier.length) return undefined;

      // A message elsewhere that was already never sent must not start going out because of this edit.
      const keys = now.filter(({ stage }) => !earlier.some((one) => one.stage.name === stage.name));
      const notice = [UNTIED_NOTICE, result.notice].filter(Boolean).join(" ");
      return combineEdits(...keys.map(({ key }) => setOrRemove(key, undefined)), () => ({ changes: [], notice }));
    });
    return combineEdits(() => result, untie)(text);
  });

/** The stages that nothing leads to after the edit, apart from those that nothing led to before. */
export function findCutOffStages(text: string, edit: Edit): Stage[] {
  const [before, after] = [parseJourney(text), parseJourney(applyChanges(text, edit(text).changes))];
  if (!("journey" in before && "journey" in after)) return [];

  const reached = reachableStages(before.journey);
  const strays = before.journey.stages.filter((stage) => !reached.has(stage)).map(({ name }) => name);
  const stillReached = reachableStages(after.journey);
  return after.journey.stages.filter((stage) => !stillReached.has(stage) && !strays.includes(stage.name));
}

const removeCutOffStage = (name: string): Edit =>
  planStageEdit(name, (stage, { goal }) =>
    combineEdits(
      (text) => ({ changes: removeAtPath(text, stage.path) }),
      ...(goal?.stage === name ? [setOrRemove(["goal"], undefined)] : []),
    ),
  );

/** Also deletes the steps that the edit cuts off, and the goal if it is one of them. */
export const withCutOffRemoved = (edit: Edit): Edit =>
  planJourneyEdit(({ goal }) => (text) => {
    const names = findCutOffStages(text, edit).map(({ name }) => name);
    const result = combineEdits(edit, ...names.map(removeCutOffStage))(text);
    if (goal === undefined || !names.includes(goal.stage)) return result;
    return {
      ...result,
      notice: `Nobody could reach the journey’s goal, so it was removed. ${result.notice ?? ""}`.trim(),
    };
  });

/** Like `withCutOffRemoved`, but asks first if more than ends would be lost. */
export const confirmingCutOff =
  (title: string, edit: Edit): Edit =>
  (text) => {
    const complete = withCutOffRemoved(edit);
    if (findCutOffStages(text, edit).every(isEndWithoutActions)) return complete(text);

    const answers = [{ label: "Delete those steps", edit: complete }];
    return { changes: [], question: { title, text: "Nobody would reach the steps that follow it.", answers } };
  };
