// Deletes a stage or a transition, and joins its neighbours.
import { type Stage, type Transition, removeAtPath } from "../../../document";
import { titleOr } from "../../../document/placeholder-titles";
import { type Edit, combineEdits, setOrRemove, planStageEdit } from "../edits";
import { UNDO_HINT, moveStageFirst, removeStage, removeTransition } from "../gestures";
import {
  actsWhileWaiting,
  hasOnlyKeys,
  immediateTransition,
  incomingReferences,
  onwardTransitions,
  passThroughTransition,
  findStageByName,
} from "./flow";
import { withUnusedEndsRemoved } from "./unused-ends";

/** Deletes a stage, and sends everyone who would have entered it to `next`. */
const bypassStage = (name: string, next: Stage): Edit =>
  planStageEdit(name, (stage, journey) => {
    const isGoal = journey.goal?.stage === name;
    const edits = incomingReferences(journey, name).map((path) => setOrRemove(path, next.name));
    if (isGoal) edits.push(setOrRemove(["goal"], undefined));
    edits.push((text) => ({ changes: removeAtPath(text, stage.path) }));
    if (stage === journey.stages[0])
      edits.push(planStageEdit(next.name, (first) => (text) => moveStageFirst(text, first)));

    const deleted = titleOr(stage, "the step") + (isGoal ? " and the journey’s goal" : "");
    const notice = `Deleted ${deleted}. Customers go straight to ${titleOr(next, "the next step")}. ${UNDO_HINT}`;
    return combineEdits(...edits, () => ({ changes: [], notice }));
  });

/** If the stage leads to several others, the author chooses which of them follows. */
const deleteStage = (name: string): Edit =>
  planStageEdit(name, (stage, journey) => {
    const successors = [...new Set(onwardTransitions(stage).flatMap(({ to }) => findStageByName(journey, to) ?? []))];
    const [next] = successors;
    const isEntered = stage === journey.stages[0] || incomingReferences(journey, name).length > 0;
    if (!next || !isEntered) return (text) => removeStage(text, name);
    if (successors.length === 1) return bypassStage(name, next);

    const question = {
      title: `Delete ${titleOr(stage, "this step")}`,
      text: "This step leads to several others. Where should customers go instead?",
      answers: successors.map((one) => ({
        label: titleOr(one, stage.ways.find(({ to }) => to === one.name)?.label ?? one.title),
        edit: withUnusedEndsRemoved(bypassStage(name, one)),
      })),
    };
    return () => ({ changes: [], question });
  });

/** Deletes a stage in which nothing is left but the link to the next. */
export const deleteIfEmpty = (name: string): Edit =>
  planStageEdit(name, (stage, journey, root) => {
    const isEmpty =
      passThroughTransition(root, stage) && hasOnlyKeys(root, stage.path, ["stage", "title", "transitions"]);
    return isEmpty && journey.goal?.stage !== name ? deleteStage(name) : undefined;
  });

/** A stage's only wait gives way to a link, so that the series continues. Any other transition is simply removed. */
const deleteTransition = (name: string, way: Transition): Edit =>
  planStageEdit(name, (stage, journey, root) => {
    const next = findStageByName(journey, way.to);
    // A condition or a manual approval holds people back on purpose, so deleting it must not let everyone through.
    const isWait = way.trigger === "time" || way.trigger === "signal";
    const isOnlyWait = isWait && stage.ways.length === 1 && !actsWhileWaiting(root, stage);
    if (!next || !isOnlyWait) return (text) => removeTransition(text, stage, way);

    return combineEdits(setOrRemove(way.path, immediateTransition(next.name)), () => ({
      changes: [],
      chosen: { stage: name },
      notice: `Deleted the wait. Customers go straight to ${titleOr(next, "the next step")}. ${UNDO_HINT}`,
    }));
  });

export const deleteStep = ({ name }: Stage, way?: Transition): Edit =>
  way ? withUnusedEndsRemoved(combineEdits(deleteTransition(name, way), deleteIfEmpty(name))) : deleteStage(name);
