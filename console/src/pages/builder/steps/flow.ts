// Finds what leads to a stage, and where the next step belongs on the canvas of stages.
import { type Journey, type Path, type Stage, type Transition, type Value, valueAt } from "../../../document";
import { findStageByName, hasOnlyKeys, isEndWithoutActions, onwardTransitions } from "../../../document/steps/stages";
import type { InsertionPoint } from "../../../components/drawing";

export { findStageByName, hasOnlyKeys, isEndWithoutActions, onwardTransitions };

export const immediateTransition = (to: string) => ({ to, otherwise: true });

/** Whether a stage does something during a visit, which leaving at once would prevent. */
export const actsWhileWaiting = (root: Value, stage: Stage) =>
  onwardTransitions(stage).length < stage.ways.length ||
  ["repeat", "remind", "deadline"].some((key) => valueAt(root, [...stage.path, key]) !== undefined);

/** A stage's only transition, if it does nothing but lead on at once. A wait can take its place. */
export function passThroughTransition(root: Value, stage: Stage): Transition | undefined {
  const [only, ...others] = stage.ways;
  return only?.otherwise && others.length === 0 && hasOnlyKeys(root, only.path, ["to", "otherwise"]) ? only : undefined;
}

export const targetPath = (way: Transition): Path => [...way.path, way.deadline ? "move" : "to"];

export const incomingTransitions = (journey: Journey, name: string) =>
  journey.stages.flatMap((from) => onwardTransitions(from).flatMap((way) => (way.to === name ? { from, way } : [])));

/** The keys of the entry triggers that name a stage. */
export const entryReferences = (journey: Journey, name: string): Path[] =>
  journey.entry.filter(({ stage }) => stage === name).map(({ path }) => path.concat("stage"));

/** Every key outside a stage that sends customers to it. */
export const incomingReferences = (journey: Journey, name: string): Path[] => [
  ...entryReferences(journey, name),
  ...journey.deadlines.filter(({ to }) => to === name).map(({ path }) => path.concat("move")),
  ...incomingTransitions(journey, name).map(({ way }) => targetPath(way)),
];

/** The transition along which a series continues: one to another step, or else one that does not convert. Timers come first. */
function mainTransition(journey: Journey, stage: Stage): Transition | undefined {
  const onward = onwardTransitions(stage).toSorted(
    (a, b) => Number(b.trigger === "time") - Number(a.trigger === "time"),
  );
  const outcome = (way: Transition) => findStageByName(journey, way.to)?.end;
  return (
    onward.find((way) => outcome(way) === undefined) ?? onward.find((way) => outcome(way) !== "converted") ?? onward[0]
  );
}

function lastStep(journey: Journey): Stage | undefined {
  const visited = new Set<Stage>();
  let stage = findStageByName(journey, journey.entry[0]?.stage) ?? journey.stages[0];
  while (stage) {
    visited.add(stage);
    const next = findStageByName(journey, mainTransition(journey, stage)?.to);
    if (!next || isEndWithoutActions(next) || visited.has(next)) break;
    stage = next;
  }
  return stage;
}

/** The point after the selection, or else after the last step. Undefined in a journey without stages. */
export function insertionPointAfter(journey: Journey, selected?: Stage, way?: Transition): InsertionPoint | undefined {
  const stage = selected ?? lastStep(journey);
  if (!stage) return undefined;

  const [incoming] = incomingTransitions(journey, stage.name);
  if (isEndWithoutActions(stage) && incoming && incomingReferences(journey, stage.name).length === 1)
    return { stage: incoming.from.name, way: incoming.way.number };
  return { stage: stage.name, way: (way && !way.stays ? way : mainTransition(journey, stage))?.number };
}
