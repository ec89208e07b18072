// Finds plain waits during which a conversion would go unnoticed, so that a buyer would still get the next reminder.
import type { Journey, Stage } from "../../../document";
import type { ValidationFinding } from "../checks";
import { onwardTransitions, stageNamed } from "./flow";

const isPlainWait = ({ ways }: Stage) => ways.length > 0 && ways.every(({ trigger }) => trigger === "time");

/** The stages that customers reach from `start` by doing nothing. */
function reachedByWaiting(journey: Journey, start: Stage): Stage[] {
  const reached = new Set([start]);
  for (const stage of reached) {
    const passive = onwardTransitions(stage).filter(({ trigger }) => trigger !== "signal" && trigger !== "hand");
    for (const next of passive.flatMap(({ to }) => stageNamed(journey, to) ?? [])) reached.add(next);
  }
  return [...reached];
}

export function checkMissedConversions(journey: Journey): ValidationFinding[] {
  const exitSignals = new Set(journey.exit.flatMap(({ signals }) => signals));
  const missed = new Map<Stage, string>();
  for (const stage of journey.stages) {
    const signal = stage.ways
      .filter(({ trigger, to }) => trigger === "signal" && stageNamed(journey, to)?.end === "converted")
      .flatMap(({ signals }) => signals)
      .find((type) => !exitSignals.has(type));
    if (signal === undefined) continue;
    for (const later of reachedByWaiting(journey, stage).filter(isPlainWait)) missed.set(later, signal);
  }

  return Array.from(missed, ([stage, signal]) => ({
    path: [...stage.path, "transitions"],
    message: `${signal} converts customers in an earlier step, but not while they wait here. Add a transition for it, or an exit rule in Journey settings.`,
    warning: true,
    blank: false,
  }));
}
