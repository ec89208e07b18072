// Finds steps that look for an open, a click, a reply or a tag at a moment when they cannot see it.
import type { Action, Journey, Stage, Transition } from "../../../document";
import { titleOr } from "../../../document/placeholder-titles";
import type { ValidationFinding } from "../checks";
import { isEngagement } from "../own-email";
import { incomingTransitions } from "./flow";

const runsOnEntry = ({ actions }: Stage, ...kinds: Action["kind"][]) =>
  actions.some(({ kind, timing, awaited }) => kinds.includes(kind) && timing === undefined && awaited === undefined);

const listensForEngagement = ({ signals }: Transition) => signals.some(isEngagement);

function describeEarlyBranch(stage: Stage, way: Transition): string | undefined {
  if (way.trigger !== "condition" || !stage.ways.some(({ otherwise }) => otherwise)) return undefined;
  if (runsOnEntry(stage, "email") && /email\.(?:opened|clicked|replied)|\b(?:opened|clicked|replied)__/.test(way.text))
    return "This branch is decided before anyone can open this step’s email. To test that email, wait first and branch in the next step.";
  if (runsOnEntry(stage, "add_tags", "remove_tags") && way.text.includes("has_tag("))
    return "This branch is decided before this step’s tags change. To test those tags, wait first and branch in the next step.";
  return undefined;
}

function describeLateWait(journey: Journey, stage: Stage, way: Transition): string | undefined {
  if (!listensForEngagement(way) || stage.actions.some(({ kind }) => kind === "email")) return undefined;
  if (way.text.includes(`"stage/${stage.name}/"`)) return "This waits for an email from this step, which sends none.";

  const earlier = incomingTransitions(journey, stage.name).find(
    ({ from, way: { trigger } }) =>
      trigger === "time" && runsOnEntry(from, "email") && !from.ways.some(listensForEngagement),
  );
  const missed = way.signals.includes("email.replied") ? "Replies" : "Opens and clicks";
  return (
    earlier &&
    `${missed} during the wait in ${titleOr(earlier.from, "an earlier step")} don’t count here. Wait for the signal straight after the email, and add a time limit.`
  );
}

export const checkMistimedConditions = (journey: Journey): ValidationFinding[] =>
  journey.stages.flatMap((stage) =>
    stage.ways.flatMap((way) => {
      const message = describeEarlyBranch(stage, way) ?? describeLateWait(journey, stage, way);
      return message === undefined ? [] : { path: way.path, message, warning: true, blank: false };
    }),
  );
