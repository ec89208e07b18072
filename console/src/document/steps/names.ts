/** What pages call a stage: the title that its author typed, or else what its first card says. */
import type { Journey, Stage } from "../model";
import { isPlaceholderTitle } from "../placeholder-titles";
import type { Vocabulary, Wording } from "../wording/vocabulary";
import { actionStep, bareChoiceStep } from "./read";
import { entryActions } from "./stages";
import { UNWRITTEN_EMAIL, describeStep } from "./words";

/** Undefined while the stage has nothing to be named after. */
function firstCardTitle(stage: Stage, wording: Wording): string | undefined {
  const subjectOf = (template: string) => wording.vocabulary.subjects?.get(template);
  const [action] = entryActions(stage);
  if (action && action.kind !== "email") return action.label;
  if (action) {
    const { title } = describeStep(actionStep(stage, action), wording, subjectOf);
    return title === UNWRITTEN_EMAIL ? undefined : title;
  }

  const step = bareChoiceStep(stage);
  return step.ways.length === 0 ? undefined : describeStep(step, wording, subjectOf).title;
}

/** Replaces placeholder titles. Stages that would share a name are numbered from the second on. */
export function withStageNames(journey: Journey, vocabulary: Vocabulary): Journey {
  const wording = { vocabulary, root: journey.definition };
  const taken = new Set(journey.stages.map(({ title }) => title));
  const nameStage = (stage: Stage): Stage => {
    const name = isPlaceholderTitle(stage.title) ? firstCardTitle(stage, wording) : undefined;
    if (name === undefined) return stage;

    let title = name;
    for (let count = 2; taken.has(title); count += 1) title = `${name} (${count})`;
    taken.add(title);
    return { ...stage, title };
  };
  return { ...journey, stages: journey.stages.map(nameStage) };
}
