/** Replaces the labels of a journey's rules with sentences, and its placeholder titles with names. */
import { type Action, type Journey, type JourneyRule, type Stage, type Transition, describeTiming } from "../model";
import { withSignalTitles } from "../signal-titles";
import { withStageNames } from "../steps/names";
import { valueAt } from "../values";
import { type Vocabulary, triggerSentence } from "./sentences";

export function titledJourney(journey: Journey, vocabulary: Vocabulary): Journey {
  const root = journey.definition;
  const wording = { vocabulary, root };
  const titleRule = <T extends JourneyRule>(rule: T): T => ({
    ...rule,
    label: triggerSentence(valueAt(root, rule.path), wording),
  });

  const titleWay = (way: Transition, stage: Stage): Transition => {
    if (way.trigger === "split" || way.otherwise) return way;
    const rule = way.deadline ? { after: valueAt(root, [...way.path, "after"]) ?? "" } : valueAt(root, way.path);
    const bare = way.bare && { ...way.bare, label: triggerSentence(rule, wording, stage.name, true) };
    return { ...way, label: triggerSentence(rule, wording, stage.name), ...(bare && { bare }) };
  };

  const titleAction = (action: Action, stage: Stage): Action => {
    const timing = describeTiming(valueAt(root, stage.path), action.path.slice(stage.path.length), wording);
    return { ...action, label: withSignalTitles(action.label, vocabulary.titles), ...(timing && { timing }) };
  };

  const titled = {
    ...journey,
    entry: journey.entry.map(titleRule),
    exit: journey.exit.map(titleRule),
    stages: journey.stages.map((stage) => ({
      ...stage,
      actions: stage.actions.map((action) => titleAction(action, stage)),
      ways: stage.ways.map((way) => titleWay(way, stage)),
    })),
  };
  return withStageNames(titled, vocabulary);
}
