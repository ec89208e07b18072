// Steps bring a neutral end with them, so the author should not have to clear it away either.
import { type Journey, removeAtPath } from "../../../document";
import { NEUTRAL_OUTCOME } from "../../../document/outcomes";
import { type Edit, combineEdits, withJourney, withStage } from "../edits";
import { incomingReferences, isBareEnd } from "./flow";

const isUsed = (journey: Journey, name: string) =>
  journey.stages[0]?.name === name || journey.goal?.stage === name || incomingReferences(journey, name).length > 0;

const dropIfUnused = (name: string) =>
  withStage(name, ({ path }, journey) => (text) => ({
    changes: isUsed(journey, name) ? [] : removeAtPath(text, path),
  }));

/** Also deletes each neutral end whose last arrow the edit takes away. */
export const droppingUnusedEnds = (edit: Edit): Edit =>
  withJourney((journey) => {
    const ends = journey.stages.filter(
      (stage) => isBareEnd(stage) && stage.end === NEUTRAL_OUTCOME && isUsed(journey, stage.name),
    );
    return combineEdits(edit, ...ends.map(({ name }) => dropIfUnused(name)));
  });
