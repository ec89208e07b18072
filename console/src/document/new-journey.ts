// Prepares the text from which a new journey starts: a blank one or a starter.
import { applyChanges } from "./changes";
import { setAtPath } from "./edit";
import { parsePlainValue } from "./tree";
import { valueAt } from "./values";

/** The `reorder_within` of a new journey. */
export const DEFAULT_REORDER_PERIOD = "3d";

/** Turns on catching up, unless the journey sets its own period. */
export function prepareNewJourney(text: string): string {
  if (valueAt(parsePlainValue(text), ["reorder_within"]) !== undefined) return text;
  return applyChanges(text, setAtPath(text, ["reorder_within"], DEFAULT_REORDER_PERIOD));
}
