// Finds an Unsubscribe step that can overtake the email before it, which would then be skipped.
import { type Journey, type Stage, type Value, valueAt } from "../../../document";
import { titleOr } from "../../../document/placeholder-titles";
import { customerChangeOf } from "../../../document/customer-changes";
import type { ValidationFinding } from "../checks";
import { incomingTransitions } from "./flow";

/** The stages that a customer can leave and reach `stage` without having waited. */
function stagesJustBefore(journey: Journey, stage: Stage): Stage[] {
  const stages = new Set([stage]);
  for (const { name } of stages) {
    for (const { from, way } of incomingTransitions(journey, name))
      if (way.trigger === "condition" || way.trigger === "split") stages.add(from);
  }
  return [...stages].slice(1);
}

const sendsOrdinaryEmail = (root: Value, { actions }: Stage) =>
  actions.some(
    ({ kind, path, timing, awaited }) =>
      kind === "email" &&
      timing === undefined &&
      awaited === undefined &&
      !["required", "internal"].some((key) => valueAt(root, [...path, "email", key]) === true),
  );

export const checkEarlyUnsubscribes = (journey: Journey, root: Value): ValidationFinding[] =>
  journey.stages.flatMap((stage) =>
    stage.actions.flatMap(({ path, timing }) => {
      if (timing !== undefined || customerChangeOf(valueAt(root, [...path, "signal"])) !== "unsubscribe") return [];
      const sender = stagesJustBefore(journey, stage).find((one) => sendsOrdinaryEmail(root, one));
      const message = `The email in ${titleOr(sender, "the step before")} is skipped if it has not gone out yet. Add a wait before unsubscribing.`;
      return sender ? { path, message, warning: true, blank: false } : [];
    }),
  );
