/** A journey as a series of steps from top to bottom. It is a view of the stages, and holds no state of its own. */
import { type Action, type EntryRule, type Stage, type Transition, isWithinPath } from "../model";
import type { Path } from "../nodes";

/** Where a step can be inserted. */
export type Gap =
  // Before a stage, for the customers who start there.
  | { at: "entry"; stage: string }
  // Before a stage's entry action `index`, or after the last of them. Index 0 is before the stage, for everyone.
  | { at: "stage"; stage: string; index: number }
  // On a transition: before its action `index`, or else after all of them.
  | { at: "way"; stage: string; way: number; index?: number }
  // After a stage that leads nowhere.
  | { at: "open"; stage: string };

/** A transition, with the stage that it leaves. */
export interface Move {
  stage: Stage;
  way: Transition;
}

interface Identified {
  /** Unique within the flow. */
  id: string;
}

export interface TriggerStep extends Identified {
  kind: "trigger";
  /** The entry rules whose customers take steps. The others start in an end stage. */
  rules: EntryRule[];
}

export interface ActionStep extends Identified {
  kind: "action";
  stage: Stage;
  action: Action;
  /** The transition that runs it, if any. */
  way?: Transition;
}

/** The part of a stage that decides when its customers continue, and where to. */
export interface ChoiceStep extends Identified {
  kind: "wait" | "question" | "split";
  stage: Stage;
  /** The transitions that leave the stage. */
  ways: Transition[];
  /** Those of them that end the journey at once, and are lines on the card instead of branches. */
  endings: { answer: Answer; gap: GapItem; end: EndStep }[];
  /** The transitions that start the wait again. */
  restarts: Transition[];
  /** The actions of its timers, of the transitions that stay, and on leaving. */
  meanwhile: ActionStep[];
}

export interface EndStep extends Identified {
  kind: "end";
  stage: Stage;
  /** An end stage without actions appears once for each transition to it. */
  via?: Move;
}

/** Continues at a step that is drawn elsewhere, because an arrow to it would cross another. */
export interface JumpStep extends Identified {
  kind: "jump";
  stage: Stage;
}

/** The customer stays in `stage`, or `way` has no target yet. */
export interface OpenEnd extends Identified {
  kind: "open";
  stage: Stage;
  way?: Transition;
}

/** The label of one of a step's transitions. */
export interface Answer extends Identified, Move {
  kind: "answer";
}

/** The label of a branch from the trigger. */
export interface EntryAnswer extends Identified {
  kind: "entry";
  rules: EntryRule[];
}

export interface GapItem extends Identified {
  kind: "gap";
  gap: Gap;
}

export interface Fork {
  kind: "fork";
  branches: Branch[];
}

export type FlowStep = TriggerStep | ActionStep | ChoiceStep | EndStep;
export type FlowBox = FlowStep | JumpStep | OpenEnd | Answer | EntryAnswer | GapItem;

export interface Branch {
  items: (FlowBox | Fork)[];
  /** Its customers continue with whatever follows the fork. */
  rejoins: boolean;
}

export type Flow = Branch;

export const isChoice = (item: FlowBox | Fork | undefined): item is ChoiceStep =>
  item?.kind === "wait" || item?.kind === "question" || item?.kind === "split";

export const isStep = (item: FlowBox | Fork | undefined): item is FlowStep =>
  item?.kind === "trigger" || item?.kind === "action" || item?.kind === "end" || isChoice(item);

/** The boxes that have a place of their own, in reading order. */
export const listBoxes = ({ items }: Branch): FlowBox[] =>
  items.flatMap((item) => (item.kind === "fork" ? item.branches.flatMap(listBoxes) : item));

/** Like `listBoxes`, but includes the parts of cards. */
export const listParts = (flow: Flow): FlowBox[] =>
  listBoxes(flow).flatMap((box): FlowBox | FlowBox[] =>
    isChoice(box) ? [box, ...box.meanwhile, ...box.endings.flatMap(({ answer, gap, end }) => [answer, gap, end])] : box,
  );

/** The part of the journey's text that a step stands for. */
export function stepPath(step: FlowStep): Path {
  if (step.kind === "trigger") return step.rules[0]?.path ?? ["entry"];
  if (step.kind === "action") return step.action.path;
  if (step.kind === "end") return [...step.stage.path, "end"];
  return [...step.stage.path, step.kind === "split" ? "split" : "transitions"];
}

/** The step that shows a path of the journey. A stage's own path stands for its first step. */
export function findStep(flow: Flow, path: Path): FlowStep | undefined {
  const steps = listParts(flow).filter(isStep);
  if (path[0] !== "stages") return steps[0];

  const own = steps.filter((step) => step.kind !== "trigger" && isWithinPath(path, step.stage.path));
  if (path.length === 2) return own[0];
  return (
    own.find((step) => step.kind === "action" && isWithinPath(path, step.action.path)) ??
    own.find((step) => step.kind !== "action")
  );
}

const countSteps = (branch: Branch) => listBoxes(branch).filter(isStep).length;

/** The end of the longest path, where a series grows. */
function lastGap({ items }: Branch): Gap | undefined {
  const last = items.findLast(({ kind }) => kind === "gap" || kind === "fork");
  if (last?.kind !== "fork") return last?.kind === "gap" ? last.gap : undefined;
  const [longest] = last.branches.toSorted((a, b) => countSteps(b) - countSteps(a));
  return longest && lastGap(longest);
}

/** Where the next step goes: after the selected step or its answer `way`, before a selected end, or else last. */
export function gapAfter(flow: Flow, step: FlowStep | undefined, way?: Transition): Gap | undefined {
  if (!step || step.kind === "trigger") return lastGap(flow);

  const parts = listParts(flow);
  if (step.kind === "end") return parts.slice(0, parts.indexOf(step)).findLast((part) => part.kind === "gap")?.gap;

  const answer = isChoice(step) && parts.find((part) => part.kind === "answer" && part.way === way);
  const boxes = listBoxes(flow);
  const owner = boxes.find((box) => box === step || (isChoice(box) && box.meanwhile.some((one) => one === step)));
  const later = answer ? parts.slice(parts.indexOf(answer)) : boxes.slice(owner && boxes.indexOf(owner));
  return later.find((part) => part.kind === "gap")?.gap;
}
