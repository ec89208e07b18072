// Deletes one card or answer on the canvas of steps, and joins its neighbours.
import { type Stage, type Transition, type Value, isMap, itemPaths, valueAt } from "../../../document";
import type { ActionStep, ChoiceStep, FlowStep } from "../../../document/steps/flow";
import { awaitedCustomerChange, onwardTransitions, transitionActions } from "../../../document/steps/stages";
import { answerLabel } from "../../../document/steps/words";
import type { Wording } from "../../../document/wording/sentences";
import { type Edit, combineEdits, planJourneyEdit, removeItem, setOrRemove } from "../edits";
import { UNDO_HINT, removeTransition } from "../gestures";
import { deleteIfEmpty } from "./delete";
import { immediateTransition } from "./flow";
import { confirmingCutOff, withCutOffRemoved, withMessagesKept } from "./tidy";

/** Ends a deletion: a stage that has nothing left goes too, and the selection is cleared. */
const finishDeletion = (stage: Stage, what: string, ...edits: Edit[]): Edit =>
  combineEdits(...edits, deleteIfEmpty(stage.name), () => ({
    changes: [],
    chosen: null,
    notice: `Deleted the ${what}. ${UNDO_HINT}`,
  }));

/** Makes a transition fire at once. Its target, actions and comments stay. */
function dropTrigger(root: Value, way: Transition): Edit {
  const transition = valueAt(root, way.path);
  const keys = Object.keys(isMap(transition) ? transition : {}).filter(
    (key) => !["to", "do", "otherwise"].includes(key),
  );
  return combineEdits(
    setOrRemove([...way.path, "otherwise"], true),
    ...keys.map((key) => setOrRemove([...way.path, key], undefined)),
  );
}

const deleteAction = ({ stage, action, way }: ActionStep): Edit =>
  planJourneyEdit((_, root) => {
    // A timer, or a transition that stays, has no purpose without its last action.
    const owner = action.path.slice(0, -2);
    const isLast = itemPaths(root, action.path.slice(0, -1)).length === 1;
    const takesOwner = isLast && !way && owner.length > stage.path.length;

    const awaiting = awaitedCustomerChange(root, stage)?.path.join() === action.path.join() ? stage.ways : [];
    const edits = [...awaiting.map((one) => dropTrigger(root, one)), removeItem(takesOwner ? owner : action.path)];
    return finishDeletion(stage, action.kind === "email" ? "email" : "step", ...edits);
  });

/** Replaces all that a stage waits for with a link along one of its transitions. */
function keepOnly(root: Value, stage: Stage, kept: Transition | undefined): Edit {
  const list = [...stage.path, "transitions"];
  const remove = (keys: string[]) => keys.map((key) => setOrRemove([...stage.path, key], undefined));
  const timers = remove(["repeat", "remind", "deadline", "leave", "stalled_after", "split"]);
  if (!kept) return combineEdits(...timers, ...remove(["transitions"]));

  if (kept.deadline || kept.trigger === "split") {
    const actions = transitionActions(stage, kept).map(({ path }) => valueAt(root, path) ?? null);
    const link = { ...immediateTransition(kept.to), ...(actions.length > 0 && { do: actions }) };
    return combineEdits(setOrRemove(list, [link]), ...timers);
  }

  const others = itemPaths(root, list).filter((path) => path.at(-1) !== kept.path.at(-1));
  return combineEdits(dropTrigger(root, kept), ...others.toReversed().map(removeItem), ...timers);
}

/** If the answers lead to different steps, the author chooses which of them stays. */
const deleteChoice = (step: ChoiceStep, wording: Wording): Edit =>
  planJourneyEdit((_, root) => {
    const { stage, kind, ways } = step;
    const keep = (way: Transition | undefined) =>
      withMessagesKept(withCutOffRemoved(finishDeletion(stage, kind, keepOnly(root, stage, way))));
    const [first] = ways;
    const areAlike = ways.every((way) => way.to === first?.to && transitionActions(stage, way).length === 0);
    if (ways.length <= 1 || areAlike) return keep(first);

    const question = {
      title: `Delete the ${kind}`,
      text: "Which path should everyone take? Steps that are only on the others are deleted too.",
      answers: ways.map((way) => ({ label: answerLabel(step, way, wording), edit: keep(way) })),
    };
    return () => ({ changes: [], question });
  });

/** Undefined for the trigger and the ends. */
export function deleteFlowStep(step: FlowStep, wording: Wording): Edit | undefined {
  if (step.kind === "trigger" || step.kind === "end") return undefined;
  return step.kind === "action" ? deleteAction(step) : deleteChoice(step, wording);
}

/** Undefined if the step needs the answer: it is *Otherwise*, the only condition, or the only way on. */
export function deleteAnswer({ stage, kind }: ChoiceStep, way: Transition): Edit | undefined {
  const others = onwardTransitions(stage).filter((other) => other !== way && !other.otherwise);
  if (kind === "split" || way.otherwise || others.length === 0) return undefined;

  const removal: Edit = (text) => (way.deadline ? removeItem(way.path)(text) : removeTransition(text, stage, way));
  const show = [...stage.path, "transitions"];
  const finish: Edit = () => ({ changes: [], show, notice: `Deleted the path. ${UNDO_HINT}` });
  return confirmingCutOff("Delete this path", withMessagesKept(combineEdits(removal, finish)));
}
