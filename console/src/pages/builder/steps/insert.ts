// Inserts a step at a point of a journey, and creates the stages that it needs.
import {
  type Journey,
  type Path,
  type Stage,
  type Value,
  type ValueMap,
  addListItem,
  unfoldCollection,
} from "../../../document";
import { titleOr } from "../../../document/placeholder-titles";
import { type CustomerChange, newCustomerChange } from "../../../document/customer-changes";
import { slugify } from "../../../document/ids";
import { NEUTRAL_OUTCOME } from "../../../document/outcomes";
import { freeResultName, printCompletionCondition } from "../../../document/results";
import type { InsertionPoint } from "../../../components/drawing";
import { type Edit, appendAndOpenItem, combineEdits, setOrRemove, planJourneyEdit, planStageEdit } from "../edits";
import {
  actsWhileWaiting,
  entryReferences,
  immediateTransition,
  incomingReferences,
  isEndWithoutActions,
  onwardTransitions,
  passThroughTransition,
  findStageByName,
  targetPath,
} from "./flow";
import type { Step } from "./kinds";

/** The IDs of published stages. A new stage must not take one, or it would inherit that stage's customers and counts. */
export type ReservedIds = readonly string[];

export function unusedName(journey: Journey, reserved: ReservedIds, titleFor: (count: number) => string) {
  for (let count = 1; ; count += 1) {
    const title = titleFor(count);
    const stage = slugify(title, "stage");
    const isTaken = journey.stages.some((other) => other.name === stage || other.title === title);
    if (!isTaken && !reserved.includes(stage)) return { stage, title };
  }
}

const addStage = (index: number, stage: ValueMap): Edit =>
  combineEdits(
    (text) => ({ changes: addListItem(text, ["stages"], index, stage) }),
    (text) => ({ changes: unfoldCollection(text, ["stages", index]) }),
  );

const revealStageField = (stage: string, path: Path): Edit =>
  planStageEdit(stage, (found) => () => ({ changes: [], reveal: [...found.path, ...path] }));

export const stageIndex = (stage: Stage) => Number(stage.path[1]);

/** Adds an end stage, and then makes the edit that leads to it. */
const withNewEnd = (outcome: string, reserved: ReservedIds, leadTo: (end: string) => Edit, title = "Finished"): Edit =>
  planJourneyEdit((journey) => {
    const name = unusedName(journey, reserved, (count) => (count === 1 ? title : `${title} ${count}`));
    return combineEdits(addStage(journey.stages.length, { ...name, end: outcome }), leadTo(name.stage));
  });

/** Like `withNewEnd`, but uses the journey's neutral end if it has one. */
export const withNeutralEnd = (reserved: ReservedIds, leadTo: (end: string) => Edit): Edit =>
  planJourneyEdit(({ stages, goal }) => {
    const end = stages.find(
      (stage) => isEndWithoutActions(stage) && stage.end === NEUTRAL_OUTCOME && stage.name !== goal?.stage,
    );
    return end ? leadTo(end.name) : withNewEnd(NEUTRAL_OUTCOME, reserved, leadTo);
  });

function awaitedChange(change: CustomerChange, next: string, root: Value): ValueMap {
  const name = freeResultName(root, change);
  return {
    enter: [newCustomerChange(change, name)],
    transitions: [{ to: next, when: printCompletionCondition({ name, status: "done" }) }],
  };
}

/** Gives a step a stage of its own at `index`, between the keys in `from` and the stage `next`. */
const addStepStage = (step: Step, from: readonly Path[], index: number, next: string, reserved: ReservedIds): Edit =>
  planJourneyEdit((journey, root) => {
    const name = unusedName(journey, reserved, (count) => `${step.title} ${count}`);
    const stage: ValueMap = { ...name };
    if (step.enter !== undefined) stage["enter"] = [step.enter];
    if (step.split) stage["split"] = step.split(next, journey);
    else if (step.change) Object.assign(stage, awaitedChange(step.change, next, root));
    else stage["transitions"] = step.transitions?.(next) ?? [immediateTransition(next)];

    const redirects = from.map((path) => setOrRemove(path, name.stage));
    return combineEdits(...redirects, addStage(index, stage), revealStageField(name.stage, step.focus));
  });

/** Puts transitions in the place of a stage's only one, which leads on at once. Its comments stay. */
const replaceLink = (link: Path, [first = {}, ...others]: readonly ValueMap[]): Edit =>
  combineEdits(
    ...Object.entries(first).map(([key, value]) => setOrRemove([...link, key], value)),
    setOrRemove([...link, "otherwise"], undefined),
    ...others.map((transition) => appendAndOpenItem(link.slice(0, -1), transition)),
  );

const insertOnArrow = (step: Step, point: InsertionPoint, reserved: ReservedIds): Edit =>
  planStageEdit(point.stage, (stage, _, root) => {
    const way = stage.ways.find(({ number }) => number === point.way);
    if (!way) return undefined;

    const leadTo = (next: string) =>
      step.transitions && passThroughTransition(root, stage)
        ? combineEdits(replaceLink(way.path, step.transitions(next)), revealStageField(stage.name, step.focus))
        : addStepStage(step, [targetPath(way)], stageIndex(stage) + 1, next, reserved);
    return way.to === "" ? withNeutralEnd(reserved, leadTo) : leadTo(way.to);
  });

const appendTransition = (stage: Stage, transition: ValueMap) =>
  appendAndOpenItem([...stage.path, "transitions"], transition);

/** Leads an open end on at once. A stage with repeats or reminders gets a wait to fill in, so that they still run. */
const addOnwardTransition = (name: string, to: string): Edit =>
  planStageEdit(name, (stage, _, root) =>
    appendTransition(stage, actsWhileWaiting(root, stage) ? { to, after: "" } : immediateTransition(to)),
  );

const insertAtOpenEnd = (step: Step, stage: Stage, reserved: ReservedIds): Edit =>
  withNeutralEnd(reserved, (end) => {
    // A wait needs no link before it, because it is what leads out of the stage.
    const [wait, ...alternatives] = step.transitions?.(end) ?? [];
    if (wait && alternatives.length === 0) return appendTransition(stage, wait);

    return combineEdits(
      addOnwardTransition(stage.name, end),
      planStageEdit(stage.name, (linked) =>
        insertOnArrow(step, { stage: stage.name, way: onwardTransitions(linked)[0]?.number }, reserved),
      ),
    );
  });

/** Moves a stage's outcome to a new end stage, so that steps can follow its actions. */
const moveOutcomeToNewEnd = (stage: Stage, outcome: string, reserved: ReservedIds): Edit =>
  withNewEnd(outcome, reserved, (end) =>
    combineEdits(addOnwardTransition(stage.name, end), setOrRemove([...stage.path, "end"], undefined)),
  );

/** Inserts a step for everyone who is on the way to a stage. */
export const insertBeforeStage = (step: Step, name: string, reserved: ReservedIds): Edit =>
  planStageEdit(name, (stage, journey) =>
    addStepStage(step, incomingReferences(journey, name), stageIndex(stage), name, reserved),
  );

/** Without a point, the step is the first of a blank journey. */
export function insertStep(step: Step, point: InsertionPoint | undefined, reserved: ReservedIds = []): Edit {
  if (!point) return withNeutralEnd(reserved, (end) => addStepStage(step, [], 0, end, reserved));
  if (point.way !== undefined) return insertOnArrow(step, point, reserved);

  return planStageEdit(point.stage, (stage, journey) => {
    if (point.atEntry)
      return addStepStage(step, entryReferences(journey, stage.name), stageIndex(stage), stage.name, reserved);
    if (isEndWithoutActions(stage)) return insertBeforeStage(step, stage.name, reserved);

    if (stage.end !== undefined)
      return combineEdits(
        moveOutcomeToNewEnd(stage, stage.end, reserved),
        insertOnArrow(step, { ...point, way: 1 }, reserved),
      );
    if (step.enter !== undefined && stage.actions.length === 0)
      return appendAndOpenItem([...stage.path, "enter"], step.enter);
    return insertAtOpenEnd(step, stage, reserved);
  });
}

/** Ends a path at a point. If the path already has an end of its own there, that end is opened instead. */
export function insertEnd(point: InsertionPoint | undefined, reserved: ReservedIds = []): Edit {
  const revealOutcome = (end: string) => revealStageField(end, ["end"]);
  const endWith = (leadTo: (end: string) => Edit) =>
    withNewEnd(NEUTRAL_OUTCOME, reserved, (end) => combineEdits(leadTo(end), revealOutcome(end)));
  if (!point) return withNewEnd(NEUTRAL_OUTCOME, reserved, revealOutcome);

  return planStageEdit(point.stage, (stage, journey) => {
    if (stage.end !== undefined) return revealOutcome(stage.name);
    const way = stage.ways.find(({ number }) => number === point.way);
    if (!way) return endWith((end) => addOnwardTransition(stage.name, end));

    const redirect = endWith((end) => setOrRemove(targetPath(way), end));
    const next = findStageByName(journey, way.to);
    if (!next || next === stage || next === journey.stages[0] || incomingReferences(journey, next.name).length > 1)
      return redirect;
    if (isEndWithoutActions(next)) return revealOutcome(next.name);
    return combineEdits(redirect, () => ({
      changes: [],
      notice: `Nothing leads to ${titleOr(next, "the next step")} any more. Connect it again, or delete it.`,
    }));
  });
}

/** Adds a path for the customers whose signal does not arrive in time. */
export const addTimeLimit = (stage: Stage, reserved: ReservedIds): Edit =>
  withNewEnd(NEUTRAL_OUTCOME, reserved, (end) => appendTransition(stage, { to: end, after: "" }), "Timed out");
