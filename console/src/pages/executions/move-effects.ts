// What a manual move does, so that its dialog can say so beforehand.
import type { Action, Journey, Stage } from "../../document";
import { NEUTRAL_OUTCOME } from "../../document/outcomes";
import { entryActions, findStageByName, onwardTransitions, transitionActions } from "../../document/steps/stages";
import { describeStep } from "../../document/steps/words";
import { actionStep, bareChoiceStep, choiceKind } from "../../document/steps/read";
import { type Wording, uncapitalise } from "../../document/wording/vocabulary";
import { formatList } from "../../format/numbers";

export const describeEnd = (outcome: string) =>
  outcome === NEUTRAL_OUTCOME ? "ends the journey" : `ends the journey as ${outcome.replaceAll("_", " ")}`;

/** The actions on the direct transition between two stages. They are the only ones that a move can leave out. */
export function optionalActions(journey: Journey, from: string, to: string): Action[] {
  const stage = findStageByName(journey, from);
  const way = stage?.ways.find((one) => !one.stays && one.to === to && one.path[2] === "transitions");
  return stage && way ? transitionActions(stage, way) : [];
}

export function describeActions(stage: Stage, actions: readonly Action[], wording: Wording): string[] {
  const subjectOf = (template: string) => wording.vocabulary.subjects?.get(template);
  return actions.map((action) => {
    const { kind, title } = describeStep(actionStep(stage, action), wording, subjectOf);
    return kind === undefined ? title : `${kind} “${title}”`;
  });
}

function describeWhatFollows(stage: Stage, wording: Wording): string {
  const { end } = stage;
  if (end !== undefined) return `This ${describeEnd(end)}.`;

  const ways = onwardTransitions(stage);
  if (ways.length === 0) return "The customer then stays there.";
  if (ways.length === 1 && ways[0]?.otherwise) return "The customer then continues at once.";

  const { title } = describeStep(bareChoiceStep(stage), wording, () => undefined);
  const labels = ways.length > 1 && choiceKind(stage) === "wait" ? ways.map(({ label }) => uncapitalise(label)) : [];
  return `Next step: “${title}”${labels.length > 0 ? ` (${labels.join("; ")})` : ""}.`;
}

/** A sentence for the actions that always run, and one for what follows. The journey's labels must be sentences. */
export function describeMove(journey: Journey, from: readonly string[], to: string, wording: Wording): string {
  const target = findStageByName(journey, to);
  if (!target) return "";

  const sources = journey.stages.filter(({ name }) => from.includes(name));
  const onLeaving = sources.flatMap((stage) =>
    describeActions(
      stage,
      stage.actions.filter(({ path }) => path[2] === "leave"),
      wording,
    ),
  );
  const actions = [...onLeaving, ...describeActions(target, entryActions(target), wording)];
  const runs = actions.length === 0 ? "" : `This runs at once: ${formatList(actions)}. `;
  return runs + describeWhatFollows(target, wording);
}
