// Inserts a step, an end or an answer on the canvas of steps.
import { type Path, type Stage, type Value, addListItem, editAndWrap } from "../../../document";
import type { Gap } from "../../../document/steps/flow";
import type { InsertionPoint } from "../../../components/drawing";
import { type Edit, appendAndOpenItem, combineEdits, planStageEdit } from "../edits";
import { newTransition, withTrigger } from "../gestures";
import { divideStage } from "./divide";
import { type ReservedIds, insertBeforeStage, insertEnd, insertStep, withNeutralEnd } from "./insert";
import type { Step } from "./kinds";
import { confirmingCutOff, withMessagesKept } from "./tidy";

const insertAction =
  (list: Path, index: number, action: Value): Edit =>
  (text) => ({
    changes: editAndWrap(text, list, (now) => addListItem(now, list, index, action)),
    reveal: [...list, index],
  });

const transitionActionList = (stage: Stage, number: number): Path | undefined => {
  const way = stage.ways.find((one) => one.number === number);
  return way && [...way.path, way.deadline ? "escalate" : "do"];
};

/** Undefined if the step does not fit: only an action can go before the actions of a transition. */
export function insertAtGap(step: Step, gap: Gap, reserved: ReservedIds): Edit | undefined {
  const { enter } = step;
  const insertAt = (point: InsertionPoint) => insertStep(step, point, reserved);
  if (gap.at === "entry") return insertAt({ stage: gap.stage, atEntry: true });
  if (gap.at === "open") return withMessagesKept(insertAt({ stage: gap.stage }));

  if (gap.at === "way") {
    const { index, way } = gap;
    if (index === undefined) return withMessagesKept(insertAt({ stage: gap.stage, way }));
    if (enter === undefined) return undefined;
    return planStageEdit(gap.stage, (stage) => {
      const list = transitionActionList(stage, way);
      return list && insertAction(list, index, enter);
    });
  }

  if (gap.index === 0) return insertBeforeStage(step, gap.stage, reserved);
  if (enter !== undefined)
    return planStageEdit(gap.stage, ({ path }) => insertAction([...path, "enter"], gap.index, enter));
  return withMessagesKept(
    divideStage(gap.stage, gap.index, reserved, ({ first }) => insertAt({ stage: first, way: 1 })),
  );
}

/** Undefined where an end would cut off all steps, or would come before the actions of a transition. */
export function endAtGap(gap: Gap, reserved: ReservedIds): Edit | undefined {
  const confirmed = (edit: Edit) => confirmingCutOff("End the journey here", edit);
  // The notice of `insertEnd` is about the steps that it cuts off, but here they are deleted.
  const endAt = (point: InsertionPoint) =>
    combineEdits(insertEnd(point, reserved), () => ({ changes: [], notice: undefined }));
  if (gap.at === "open") return endAt({ stage: gap.stage });
  if (gap.at === "way")
    return gap.index === undefined ? confirmed(endAt({ stage: gap.stage, way: gap.way })) : undefined;
  if (gap.at === "entry" || gap.index === 0) return undefined;

  return planStageEdit(gap.stage, (stage) => {
    if (stage.end !== undefined && gap.index === stage.actions.length) return endAt({ stage: gap.stage });
    const cut = divideStage(gap.stage, gap.index, reserved, ({ first }) => endAt({ stage: first, way: 1 }));
    return confirmed(withMessagesKept(cut));
  });
}

/** A new answer leads where *Otherwise* does, until the author puts steps on it. */
export const addQuestionAnswer =
  (stage: Stage): Edit =>
  (text) =>
    newTransition(text, stage.name, stage.ways.find(({ otherwise }) => otherwise)?.to, "when");

/** Lets a signal end a wait early, on a path of its own. */
export const addSignalAnswer = (stage: Stage, reserved: ReservedIds): Edit =>
  withNeutralEnd(reserved, (to) => appendAndOpenItem([...stage.path, "transitions"], withTrigger({ to }, "on")));
