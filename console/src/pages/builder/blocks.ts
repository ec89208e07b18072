// What the palette and the + buttons offer, and the edit that each block makes.
import type { EndpointOperation } from "../../api";
import { clusterFeatureLevel } from "../../api/access/session";
import type { Journey, Stage, Transition, Value } from "../../document";
import { actionFeatureLevel, offeredActions } from "../../document/actions";
import { type CustomerChange, customerChanges } from "../../document/customer-changes";
import type { IconName } from "../../components";
import { type InsertionPoint, actionIcons } from "../../components/drawing";
import { newTaskTransition } from "./awaited";
import { type Edit, appendAndOpenItem, combineEdits, planStageEdit } from "./edits";
import { newSms } from "./forms/sms";
import { type TriggerKind, newAction, newBranch, newReminder, newStage, newTransition, triggerKinds } from "./gestures";
import { insertionPointAfter } from "./steps/flow";
import { addTimeLimit, insertEnd, insertStep } from "./steps/insert";
import {
  type Step,
  actionStep,
  branchStep,
  customerChangeStep,
  emailStep,
  signalStep,
  splitStep,
  waitStep,
} from "./steps/kinds";

/** Where a block is added. */
export interface BlockTarget {
  journey: Journey;
  /** The selection, or the card on which the block was dropped. */
  stage?: Stage;
  way?: Transition;
  /** The + that was used, if any. */
  point?: InsertionPoint;
  publishedStages: readonly string[];
  operations: readonly EndpointOperation[];
}

export interface Block {
  label: string;
  icon: IconName;
  /** The block is left out below this feature level. */
  featureLevel?: number;
  /** Returns undefined if the block does not fit there. */
  add: (target: BlockTarget) => Edit | undefined;
}

const insertionPoint = ({ point, journey, stage, way }: BlockTarget) =>
  point ?? insertionPointAfter(journey, stage, way);

const insertAt = (step: Step) => (target: BlockTarget) =>
  insertStep(step, insertionPoint(target), target.publishedStages);

/** In a stage that only waits for one of several signals, the series continues for those who send none. */
function addWait(target: BlockTarget): Edit {
  const { stage, way, point, publishedStages } = target;
  const onlyListens = stage && stage.ways.length > 1 && stage.ways.every(({ trigger }) => trigger === "signal");
  return onlyListens && !way && !point ? addTimeLimit(stage, publishedStages) : insertAt(waitStep)(target);
}

export const mainBlocks: Block[] = [
  { label: "Email", icon: "email", add: insertAt(emailStep) },
  { label: "Wait", icon: "clock", add: addWait },
  { label: "Wait for a signal", icon: "signal", add: insertAt(signalStep) },
  { label: "Branch", icon: "condition", add: insertAt(branchStep) },
  {
    label: "End",
    icon: "stop",
    add: (target) => (target.point?.atEntry ? undefined : insertEnd(insertionPoint(target), target.publishedStages)),
  },
];

const addStageAndEdit =
  (edit: (stage: Stage) => Edit, after?: Stage, outcome?: string): Edit =>
  (text) => {
    const added = newStage(text, after?.name, outcome);
    return combineEdits(() => added, planStageEdit(added.chosen?.stage ?? "", edit))(text);
  };

const revealTitle =
  (stage: Stage): Edit =>
  () => ({ changes: [], reveal: [...stage.path, "title"] });

const stageBlock = (label: string, icon: IconName, outcome?: string): Block => ({
  label,
  icon,
  add: ({ stage }) => addStageAndEdit(revealTitle, stage, outcome),
});

/** Sends a template on entry to a stage, or as the first step of a blank journey. */
export function addEmail(template: string, stage: Stage | undefined): Edit {
  const email = newAction("email", { template });
  return stage
    ? appendAndOpenItem([...stage.path, "enter"], email)
    : insertStep({ ...emailStep, enter: email }, undefined);
}

/** A block that changes a stage in which customers wait: the selected one, or else the first. */
const stagePartBlock = (label: string, icon: IconName, edit: (stage: Stage) => Edit): Block => ({
  label,
  icon,
  add: ({ journey, stage = journey.stages[0] }) => {
    if (!stage) return addStageAndEdit(edit);
    return stage.end === undefined && stage.split === undefined ? edit(stage) : undefined;
  },
});

const transitionBlock = (kind: TriggerKind, icon: IconName) =>
  stagePartBlock(triggerKinds[kind], icon, (stage) => (text) => newTransition(text, stage.name, "", kind));

const timerBlock = (label: string, icon: IconName, key: string, timer: Value) =>
  stagePartBlock(label, icon, (stage) => appendAndOpenItem([...stage.path, key], timer));

// The actions for developers are only in a stage's "Add action" menu.
const actionBlocks = offeredActions
  .filter(([kind]) => kind !== "email" && kind !== "call" && kind !== "log")
  .map(([kind, label]): Block => ({
    label,
    icon: actionIcons[kind],
    featureLevel: actionFeatureLevel(kind),
    add: insertAt(actionStep(label, newAction(kind))),
  }));

const customerChangeBlock = (change: CustomerChange, icon: IconName): Block => ({
  label: customerChanges[change].label,
  icon,
  add: insertAt(customerChangeStep(change)),
});

export const otherStepBlocks: Block[] = [
  { label: "Send SMS", icon: "sms", add: (target) => insertAt(actionStep("SMS", newSms(target.operations)))(target) },
  customerChangeBlock("set_attribute", "edit"),
  customerChangeBlock("unsubscribe", "stop"),
  ...actionBlocks,
  { label: "Split", icon: "paths", add: insertAt(splitStep) },
];

export const isBlockAvailable = ({ featureLevel = 0 }: Block) => featureLevel <= clusterFeatureLevel();

/** The blocks under "More", by heading. */
export const moreBlocks: Record<string, Block[]> = {
  "Other steps": otherStepBlocks,
  "Add to a stage": [
    transitionBlock("on", "signal"),
    transitionBlock("after", "clock"),
    transitionBlock("idle", "clock"),
    transitionBlock("at", "calendar"),
    stagePartBlock(triggerKinds.when, "condition", (stage) => (text) => newBranch(text, stage)),
    stagePartBlock(triggerKinds.task, "tasks", newTaskTransition),
    stagePartBlock("Act and stay", "undo", (stage) => (text) => newTransition(text, stage.name, null)),
    timerBlock("Repeat", "repeat", "repeat", { every: "", do: [] }),
    timerBlock("Reminder", "calendar", "remind", newReminder),
    timerBlock("Deadline", "flag", "deadline", { after: "" }),
  ],
  "Unconnected stages": [
    stageBlock("Stage", "stage"),
    stageBlock("End: converted", "check", "converted"),
    stageBlock("End: lost", "stop", "lost"),
  ],
};

/** The drag data type. Its value is a block's label. */
export const BLOCK_DRAG_TYPE = "application/x-sojourn-block";

export const findBlockByLabel = (label: string) =>
  [...mainBlocks, ...Object.values(moreBlocks).flat()].find((block) => block.label === label);
