// Reads and changes what a rule listens to, as business events and signal types.
import { type Path, type Value, textOf, toStringList, valueAt } from "../../document";
import { type SignalSelection, printSelection, readGoalSelection, readSelection } from "../../document/wording/events";
import { type Meanings, noMeanings } from "../../document/wording/vocabulary";
import { type Edit, combineEdits, setOrRemove } from "./edits";

export const isGoalPath = (rule: Path) => rule.length === 1 && rule[0] === "goal";

/** The keys whose signals a rule's `where` can narrow to a business event. */
export const selectionKeys = ["on", "idle"];

/** `path` is that of the rule's `on` or `idle`. */
export function selectionAt(root: Value, path: Path, { events }: Meanings): SignalSelection {
  const rule = path.slice(0, -1);
  const read = isGoalPath(rule) ? readGoalSelection : readSelection;
  return read(toStringList(valueAt(root, path)), textOf(valueAt(root, [...rule, "where"])), events);
}

/** The selection of the rule whose `where` is at `path`. Undefined for any other condition. */
export function selectionFilteredAt(root: Value, path: Path, meanings = noMeanings): SignalSelection | undefined {
  const rule = path.slice(0, -1);
  if (path.at(-1) !== "where") return undefined;

  const step = valueAt(root, rule);
  if (typeof step === "string") return readSelection([step], "", meanings.events);
  const key = selectionKeys.find((one) => valueAt(step, [one]) !== undefined);
  return key === undefined ? undefined : selectionAt(root, [...rule, key], meanings);
}

/** Writes the selection's real types and condition. */
export function setSelection(path: Path, selection: SignalSelection): Edit {
  const { on, where } = printSelection(selection);
  const [only, ...others] = on;
  return combineEdits(
    setOrRemove(path, only !== undefined && others.length === 0 ? only : on),
    setOrRemove([...path.slice(0, -1), "where"], where || undefined),
  );
}
