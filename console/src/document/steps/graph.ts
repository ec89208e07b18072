/** The order of a journey's stages, and where its branches meet again. */
import { type Journey, type Stage, startStages } from "../model";
import { findStageByName, isEndWithoutActions, onwardTransitions } from "./stages";

export const firstStages = (journey: Journey) =>
  startStages(journey).flatMap((name) => findStageByName(journey, name) ?? []);

/** One entry for each transition, so a stage may be listed twice. */
const nextStages = (journey: Journey, stage: Stage) =>
  onwardTransitions(stage).flatMap(({ to }) => findStageByName(journey, to) ?? []);

/** The stages that customers can get to, including by a deadline of the journey. */
export function reachableStages(journey: Journey): Set<Stage> {
  const afterDeadlines = journey.deadlines.flatMap(({ to }) => findStageByName(journey, to) ?? []);
  const reached = new Set([...firstStages(journey), ...afterDeadlines]);
  for (const stage of reached) for (const next of nextStages(journey, stage)) reached.add(next);
  return reached;
}

/** The stages that follow from the entry, each after all that lead to it, or else a stage that customers can return to. */
export function orderStages(journey: Journey): { order: Stage[] } | { loop: Stage } {
  const finished = new Set<Stage>();
  const started = new Set<Stage>();
  const findLoop = (stages: Stage[]): Stage | undefined => {
    for (const stage of stages.toReversed()) {
      if (finished.has(stage)) continue;
      if (started.has(stage)) return stage;

      started.add(stage);
      const loop = findLoop(nextStages(journey, stage));
      if (loop) return loop;
      finished.add(stage);
    }
    return undefined;
  };
  const loop = findLoop(firstStages(journey));
  return loop ? { loop } : { order: [...finished].toReversed() };
}

/** The trigger, which comes before all stages. */
export const TRIGGER = "trigger";
export type Origin = Stage | typeof TRIGGER;

/**
 * For each origin of several branches, the stage at which they meet. That is the last of the stages that have several
 * ways in and whose immediate dominator is the origin.
 */
export function findJoins(journey: Journey, order: readonly Stage[]): Map<Origin, Stage> {
  const waysIn = new Map<Stage, Origin[]>(order.map((stage) => [stage, []]));
  for (const stage of firstStages(journey)) waysIn.get(stage)?.push(TRIGGER);
  for (const stage of order) for (const next of nextStages(journey, stage)) waysIn.get(next)?.push(stage);

  // Each chain lists an origin and then its dominators, from the nearest to the trigger.
  const chains = new Map<Origin, Origin[]>([[TRIGGER, [TRIGGER]]]);
  const joins = new Map<Origin, Stage>();
  for (const stage of order) {
    const [first = [], ...others] = (waysIn.get(stage) ?? []).map((origin) => chains.get(origin) ?? []);
    const dominators = first.filter((origin) => others.every((chain) => chain.includes(origin)));
    chains.set(stage, [stage, ...dominators]);
    if (others.length > 0 && !isEndWithoutActions(stage)) joins.set(dominators[0] ?? TRIGGER, stage);
  }
  return joins;
}
