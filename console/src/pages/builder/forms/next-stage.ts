// The choices of a "Next stage" field.
import type { Stage, Transition } from "../../../document";
import type { Edit } from "../edits";
import { connectStages } from "../gestures";

/** The options that create a stage. Any text after `+` is the outcome of a new end stage. */
export const newStageOptions = [
  ["+", "Add a new stage"],
  ["+neutral", "New end stage: neutral"],
  ["+converted", "New end stage: converted"],
  ["+lost", "New end stage: lost"],
] as const;

/** Points a transition or group at the chosen stage, which may be one of `newStageOptions`. */
export const setTargetStage =
  (stage: Stage, way: Transition, choice: string): Edit =>
  (text) => {
    const from = { stage: stage.name, way: way.number };
    return choice.startsWith("+")
      ? connectStages(text, from, undefined, choice.slice(1) || undefined)
      : connectStages(text, from, choice);
  };
