// Reads the losses and the direction of steps from the report on the goal.
import type { GoalProgress, Reports } from "../../api/path-reports";
import type { Condition } from "../../routing";
import type { RankedLog } from "./choose";
import type { Flow } from "./flows";

const MAX_NAMED_LOSSES = 3;

export type GoalReports = Pick<Reports, "goal_progress" | "dropoff">;

export const largestLosses = (progress: GoalProgress, flow: Flow | undefined) =>
  Object.entries(progress.steps)
    .filter(([name, { stopped }]) => stopped > 0 && (!flow || flow.activities.includes(name)))
    .toSorted(([, a], [, b]) => b.stopped - a.stopped)
    .slice(0, MAX_NAMED_LOSSES);

/** The main route with the goal at its end, or nothing if nobody has got there from another step. */
export function routeToGoal({ route, goals, steps }: GoalProgress): string[] {
  const [goal] = goals.toSorted((a, b) => (steps[b]?.cases ?? 0) - (steps[a]?.cases ?? 0));
  return goal === undefined || route.length === 0 ? [] : [...route, goal];
}

/** Selects the paths that a step's `stopped` counts. A path without any step of the order counts at its first. */
export function stoppedAt(
  step: string,
  { goal_progress: progress, dropoff }: GoalReports,
  isJourney: boolean,
): Condition {
  const { order, goals, steps } = progress;
  const rank = order.indexOf(step);
  const further = [...order.slice(rank + 1), ...goals].filter((name) => Object.hasOwn(steps, name));
  return {
    ...(rank < 0 ? { begins: step } : { has: step }),
    lacks: further,
    ...(Object.values(dropoff).some(({ in_progress: open = 0 }) => open > 0) && { open: false }),
    ...(isJourney && { merged: false }),
  };
}

/** The furthest step of a path, if it has any of the order. */
export const furthestStep = ({ order }: GoalProgress, path: readonly string[]) =>
  order.findLast((step) => path.includes(step));

/**
 * How far along each activity is: its rank in the order, with the goals last. Any other activity comes just after the
 * one from which it is usually reached.
 */
export function stepPositions({ activities, before }: RankedLog, { order, goals }: GoalProgress): Map<string, number> {
  const positions = new Map(order.map((name, rank) => [name, rank]));
  for (const goal of goals) positions.set(goal, order.length);

  // Each activity is listed after the one from which it is reached.
  const offset = 1 / (activities.length + 1);
  for (const name of activities) {
    const previous = positions.get(before.get(name) ?? "") ?? -1;
    if (!positions.has(name)) positions.set(name, previous + offset);
  }
  return positions;
}
