// The generic edits behind the forms: set a value, and add, move or remove a list item.
import {
  type Journey,
  type Stage,
  type TextChange,
  type Path,
  ChangeComposer,
  type Value,
  addListItem,
  isMap,
  itemPaths,
  moveListItem,
  parseJourney,
  parsePlainValue,
  removeAtPath,
  setAtPath,
  removeKey,
  valueAt,
  editAndWrap,
} from "../../document";
import { isActionKind } from "../../document/actions";
import type { DiagramSelection } from "../../components/drawing";

/** One user action, as changes to the text. It is one step in the undo history. */
export interface EditResult {
  changes: TextChange[];
  /** What to select afterwards. Null clears the selection. */
  chosen?: DiagramSelection | null;
  /** What to open in the side panel afterwards, without moving the focus. */
  show?: Path;
  /** What to open and focus in the side panel afterwards. */
  reveal?: Path;
  /** Shown as a toast and announced to screen readers. */
  notice?: string;
  /** A stage ID changed, so references to it in the tests must be updated. */
  renamed?: { from: string; to: string };
  /** A stage was duplicated. */
  copied?: { from: string; to: string };
  /** Nothing changes until the user has answered. */
  question?: EditQuestion;
}

export type Edit = (text: string) => EditResult;

export interface EditQuestion {
  title: string;
  text: string;
  answers: { label: string; edit: Edit }[];
}

/** Plans an edit from the journey as it is when the edit is applied. Without a plan, nothing changes. */
export const planJourneyEdit =
  (plan: (journey: Journey, root: Value) => Edit | undefined): Edit =>
  (text) => {
    const reading = parseJourney(text);
    const edit = "journey" in reading ? plan(reading.journey, reading.value) : undefined;
    return edit?.(text) ?? { changes: [] };
  };

export const planStageEdit = (name: string, plan: (stage: Stage, journey: Journey, root: Value) => Edit | undefined) =>
  planJourneyEdit((journey, root) => {
    const stage = journey.stages.find((one) => one.name === name);
    return stage && plan(stage, journey, root);
  });

/** Removes a key, and then any map that this leaves empty. */
function removeAndPrune(text: string, path: Path): TextChange[] {
  const steps = new ChangeComposer(text).apply((now) => removeKey(now, path));
  const parent = path.slice(0, -1);
  const left = valueAt(parsePlainValue(steps.text), parent);
  const isAction = typeof parent.at(-2) === "number" && isActionKind(String(parent.at(-1)));
  if (parent.length > 0 && !isAction && isMap(left) && Object.keys(left).length === 0)
    steps.apply((now) => removeAndPrune(now, parent));
  return steps.changes();
}

/** Sets a value, or removes its key if the value is undefined. */
export const setOrRemove =
  (path: Path, value: Value | undefined): Edit =>
  (text) => ({
    changes:
      value === undefined ? removeAndPrune(text, path) : editAndWrap(text, path, (now) => setAtPath(now, path, value)),
  });

/** Several edits as one undo step. The last one decides what is selected. */
export const combineEdits =
  (...edits: Edit[]): Edit =>
  (text) => {
    const steps = new ChangeComposer(text);
    let result: EditResult = { changes: [] };
    for (const edit of edits) {
      const gesture = edit(steps.text);
      steps.apply(() => gesture.changes);
      result = { ...result, ...gesture };
    }
    return { ...result, changes: steps.changes() };
  };

/** Adds an item at the end of a list and opens its form. */
export const appendAndOpenItem =
  (list: Path, item: Value): Edit =>
  (text) => {
    const index = itemPaths(parsePlainValue(text), list).length;
    return { changes: editAndWrap(text, list, (now) => addListItem(now, list, index, item)), reveal: [...list, index] };
  };

export const moveItem =
  (path: Path, by: -1 | 1): Edit =>
  (text) => ({ changes: moveListItem(text, path, Number(path.at(-1)) + by) });

/** Removes a list item, and the list's key too if it was the only item. */
export const removeItem =
  (path: Path): Edit =>
  (text) => {
    if (typeof path.at(-1) !== "number") return { changes: removeAndPrune(text, path) };
    const list = path.slice(0, -1);
    return {
      changes: itemPaths(parsePlainValue(text), list).length > 1 ? removeAtPath(text, path) : removeKey(text, list),
    };
  };
