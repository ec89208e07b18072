// What a manual move does, so that its dialog can say so beforehand.
import type { Action, Journey, Stage } from "../../document";
import { entryActions, findStageByName, transitionActions } from "../../document/steps/stages";
import { describeStep } from "../../document/steps/words";
import { actionStep } from "../../document/steps/read";
import { type Wording, uncapitalise } from "../../document/wording/vocabulary";
import { formatList } from "../../format/numbers";

const MAX_LISTED_TRANSITIONS = 3;

/** The actions on the direct transition between two stages. They are the only ones that a move can leave out. */
export function optionalActions(journey: Journey, from: string, to: string): Action[] {
  const stage = findStageByName(journey, from);
  const way = stage?.ways.find((one) => one.to === to && one.path[2] === "transitions");
  return stage && way ? transitionActions(stage, way) : [];
}

export function describeActions(stage: Stage, actions: readonly Action[], wording: Wording): string[] {
  const subjectOf = (template: string) => wording.vocabulary.subjects?.get(template);
  return actions.map((action) => {
    const { kind, title } = describeStep(actionStep(stage, action), wording, subjectOf);
    return kind === undefined ? title : `${kind} “${title}”`;
  });
}

function describeWhatFollows({ end, ways }: Stage): string {
  if (end !== undefined) return `This ends the journey as ${end.replaceAll("_", " ")}.`;

  const onward = ways.filter(({ stays }) => !stays);
  if (onward.length === 0) return "The customer then stays there.";
  if (onward.length === 1 && onward[0]?.otherwise) return "The customer then continues at once.";
  if (onward[0]?.trigger === "split") return "The customer is then put in a group at random.";

  const labels = onward.slice(0, MAX_LISTED_TRANSITIONS).map(({ label }) => uncapitalise(label));
  return `What comes next: ${labels.join("; ")}${onward.length > MAX_LISTED_TRANSITIONS ? "; …" : "."}`;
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
  return runs + describeWhatFollows(target);
}
