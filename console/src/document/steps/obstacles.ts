/** What keeps a journey from being drawn as steps. Cards would misstate each of these, so the journey opens as stages. */
import type { Journey, Stage } from "../model";
import type { Value } from "../nodes";
import { valueAt } from "../values";
import { entryActions, findStageByName, isEndWithoutActions, leavesAtOnce, transitionActions } from "./stages";

export const MAX_STAGES_AS_STEPS = 200;

function findStageObstacle(journey: Journey, root: Value, stage: Stage): string | undefined {
  const name = `“${stage.title}”`;
  const hasKey = (key: string) => valueAt(root, [...stage.path, key]) !== undefined;
  const hasTimers = ["repeat", "remind", "deadline"].some(hasKey);

  if (findStageByName(journey, stage.name) !== stage) return `Two stages have the ID of ${name}.`;
  if (stage.ways.some(({ to }) => to !== "" && !findStageByName(journey, to)))
    return `${name} leads to a stage that does not exist.`;
  if (stage.end !== undefined && (stage.ways.length > 0 || entryActions(stage).length < stage.actions.length))
    return `${name} is an end, but has transitions or timers.`;

  const restarts = stage.ways.filter(({ to }) => to === stage.name);
  const actsOnRestart =
    stage.actions.some(({ path }) => path[2] === "enter" || path[2] === "leave") ||
    restarts.some((way) => transitionActions(stage, way).length > 0);
  if (restarts.length > 0 && actsOnRestart) return `Customers can repeat the actions of ${name}.`;

  const listens = stage.ways.some(({ trigger, stays }) => stays || trigger === "signal" || trigger === "time");
  const isMixedSplit = stage.split !== undefined && stage.ways.some(({ trigger }) => trigger !== "split");
  if (leavesAtOnce(root, stage) && (hasTimers || listens || isMixedSplit || restarts.length > 0))
    return `Customers leave ${name} at once, although it also waits for something.`;
  return undefined;
}

/** A sentence about the first obstacle, other than a loop or a stage that nothing leads to. */
export function findObstacle(journey: Journey, root: Value): string | undefined {
  if (journey.stages.length > MAX_STAGES_AS_STEPS) return `It has more than ${MAX_STAGES_AS_STEPS} stages.`;
  if (journey.entry.some(({ stage }) => stage !== undefined && !findStageByName(journey, stage)))
    return "A trigger starts in a stage that does not exist.";

  for (const { to } of journey.deadlines) {
    const target = findStageByName(journey, to);
    if (target && !isEndWithoutActions(target))
      return `A deadline can move customers to “${target.title}” from any step.`;
  }
  return journey.stages.map((stage) => findStageObstacle(journey, root, stage)).find(Boolean);
}
