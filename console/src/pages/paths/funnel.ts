// Suggests and reorders the steps of a funnel.
import type { GoalProgress } from "../../api/path-reports";
import type { RankedLog } from "./choose";
import { routeToGoal } from "./progress";

const MAX_SUGGESTED_STEPS = 5;

/** A funnel would lose the customers who take an alternative, so it has only the steps that this share of conversions take. */
const REQUIRED_STEP_SHARE = 0.9;

function requiredStepsToGoal(progress: GoalProgress): string[] {
  const route = routeToGoal(progress);
  const conversions = (name: string) => progress.steps[name]?.converted ?? 0;
  const most = Math.max(...progress.route.map(conversions));
  return route.filter((name, at) => at === route.length - 1 || conversions(name) >= REQUIRED_STEP_SHARE * most);
}

function longestFrequentPath({ log }: RankedLog): string[] {
  const enough = log.summary.cases / 20;
  return log.variants.top
    .filter(({ count }, at) => at === 0 || count >= enough)
    .reduce<string[]>((longest, { path }) => (path.length > longest.length ? path : longest), []);
}

/**
 * Suggests initial steps from the main route to the goal, or else from the longest frequent path: its first and last,
 * and those at which customers drop off.
 */
export function suggestSteps(ranked: RankedLog, progress?: GoalProgress): string[] {
  const { log } = ranked;
  const path = progress?.route.length ? requiredStepsToGoal(progress) : longestFrequentPath(ranked);
  const caseCount = (name: string | undefined) => (name === undefined ? 0 : (log.activities[name]?.cases ?? 0));
  const steps: string[] = [];
  for (const [at, name] of path.entries()) {
    const last = at === path.length - 1;
    if (steps.includes(name)) continue;
    if (at === 0 || last || caseCount(name) < 0.9 * caseCount(steps.at(-1))) steps.push(name);
  }
  // Most paths may have a single activity, but a funnel needs two.
  const others = Object.keys(log.activities)
    .filter((name) => !steps.includes(name))
    .toSorted((a, b) => caseCount(b) - caseCount(a));
  if (steps.length < 2) return [...steps, ...others, ...steps].slice(0, 2);
  return steps.length > MAX_SUGGESTED_STEPS ? [...steps.slice(0, MAX_SUGGESTED_STEPS - 1), ...steps.slice(-1)] : steps;
}

export function moveStep<T>(steps: readonly T[], from: number, to: number): T[] {
  const others = steps.filter((_, at) => at !== from);
  return [...others.slice(0, to), ...steps.slice(from, from + 1), ...others.slice(to)];
}
