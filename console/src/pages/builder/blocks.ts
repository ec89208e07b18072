// What the palette and the + buttons offer, and the edit that each block makes.
import type { EndpointOperation } from "../../api";
import type { Journey, Stage, Transition } from "../../document";
import { offeredActions } from "../../document/actions";
import { type CustomerChange, customerChanges } from "../../document/customer-changes";
import type { Gap } from "../../document/steps/flow";
import type { IconName, MenuItem } from "../../components";
import { type InsertionPoint, actionIcons } from "../../components/drawing";
import { type Edit, appendAndOpenItem } from "./edits";
import { newSms } from "./forms/sms";
import { newAction } from "./gestures";
import { endAtGap, insertAtGap } from "./steps/at-gap";
import { insertionPointAfter } from "./steps/flow";
import { addTimeLimit, insertEnd, insertStep } from "./steps/insert";
import {
  type Step,
  actionStep,
  branchStep,
  customerChangeStep,
  dateStep,
  emailStep,
  inactivityStep,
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
  /** The place on the canvas of steps. It replaces the three above. */
  gap?: Gap;
  publishedStages: readonly string[];
  operations: readonly EndpointOperation[];
}

export interface Block {
  label: string;
  icon: IconName;
  /** Returns undefined if the block does not fit there. */
  add: (target: BlockTarget) => Edit | undefined;
}

const insertionPoint = ({ point, journey, stage, way }: BlockTarget) =>
  point ?? insertionPointAfter(journey, stage, way);

const insertAt = (step: Step) => (target: BlockTarget) =>
  target.gap
    ? insertAtGap(step, target.gap, target.publishedStages)
    : insertStep(step, insertionPoint(target), target.publishedStages);

function addEnd(target: BlockTarget): Edit | undefined {
  if (target.gap) return endAtGap(target.gap, target.publishedStages);
  return target.point?.atEntry ? undefined : insertEnd(insertionPoint(target), target.publishedStages);
}

/** In a stage that only waits for one of several signals, the series continues for those who send none. */
function addWait(target: BlockTarget): Edit | undefined {
  const { stage, way, point, publishedStages } = target;
  const onlyListens = stage && stage.ways.length > 1 && stage.ways.every(({ trigger }) => trigger === "signal");
  return onlyListens && !way && !point ? addTimeLimit(stage, publishedStages) : insertAt(waitStep)(target);
}

export const mainBlocks: Block[] = [
  { label: "Email", icon: "email", add: insertAt(emailStep) },
  { label: "Wait", icon: "clock", add: addWait },
  { label: "Wait for a signal", icon: "signal", add: insertAt(signalStep) },
  { label: "Branch", icon: "condition", add: insertAt(branchStep) },
  { label: "End", icon: "stop", add: addEnd },
];

/** Sends a template as the next step. On the canvas of stages, it is sent on entry to the selected or first stage. */
export function addEmail(template: string, target: BlockTarget): Edit | undefined {
  const email = newAction("email", { template });
  const stage = target.gap ? undefined : (target.stage ?? target.journey.stages[0]);
  return stage ? appendAndOpenItem([...stage.path, "enter"], email) : insertAt({ ...emailStep, enter: email })(target);
}

// The actions for developers are only in a stage's "Add action" menu.
const actionBlocks = offeredActions
  .filter(([kind]) => kind !== "email" && kind !== "call" && kind !== "log")
  .map(([kind, label]): Block => ({
    label,
    icon: actionIcons[kind],
    add: insertAt(actionStep(label, newAction(kind))),
  }));

const customerChangeBlock = (change: CustomerChange, icon: IconName): Block => ({
  label: customerChanges[change].label,
  icon,
  add: insertAt(customerChangeStep(change)),
});

export const otherStepBlocks: Block[] = [
  { label: "Send SMS", icon: "sms", add: (target) => insertAt(actionStep("SMS", newSms(target.operations)))(target) },
  { label: "Wait until a date", icon: "calendar", add: insertAt(dateStep) },
  { label: "Wait for inactivity", icon: "clock", add: insertAt(inactivityStep) },
  customerChangeBlock("set_attribute", "edit"),
  customerChangeBlock("unsubscribe", "stop"),
  ...actionBlocks,
  { label: "Split", icon: "paths", add: insertAt(splitStep) },
];

/** The drag data type. Its value is a block's label. */
export const BLOCK_DRAG_TYPE = "application/x-sojourn-block";

export const findBlockByLabel = (label: string) =>
  [...mainBlocks, ...otherStepBlocks].find((block) => block.label === label);

/** The items of a + button's menu. Steps that don't fit there are left out. */
export const stepMenuItems = (target: BlockTarget, act: (edit: Edit) => void): MenuItem[] =>
  [...mainBlocks, ...otherStepBlocks].flatMap((block) => {
    const edit = block.add(target);
    const group = mainBlocks.includes(block) ? undefined : "More";
    return edit ? { label: block.label, icon: block.icon, group, run: () => act(edit) } : [];
  });
