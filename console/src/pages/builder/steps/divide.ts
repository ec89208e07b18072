// Divides a stage in two, so that a step can go between the cards that share it.
import { type Stage, type TextChange, addListItem, parsePlainValue, isMap, valueAt } from "../../../document";
import { actionKinds } from "../../../document/actions";
import { findItem } from "../../../document/nodes";
import { entryActions } from "../../../document/steps/stages";
import { lineStart, readTree } from "../../../document/tree";
import { type Edit, combineEdits, planStageEdit, removeItem, setOrRemove } from "../edits";
import { withStageFiltersWidened } from "../own-email";
import { immediateTransition, incomingReferences } from "./flow";
import { type ReservedIds, stageIndex, unusedName } from "./insert";

/** The keys that take effect after a stage's entry actions. */
const laterKeys = ["transitions", "split", "end", "repeat", "remind", "deadline", "leave", "stalled_after"];

/** Writes a stage again below itself. The text is copied, so that each half can keep the comments of its own keys. */
function repeatStage(text: string, stage: Stage): TextChange[] {
  const read = readTree(text);
  const found = "tree" in read ? findItem(read.tree.root, stage.path) : undefined;
  if (!("tree" in read) || !found) return [];

  const { item, parent } = found;
  if (parent.flow || !item.ownLine)
    return addListItem(text, ["stages"], stageIndex(stage) + 1, valueAt(parsePlainValue(text), stage.path) ?? null);
  const end = item.value.kind !== "leaf" && item.value.flow ? item.to : item.tail;
  return [{ from: item.tail, to: item.tail, insert: read.tree.eol + text.slice(lineStart(text, item.from), end) }];
}

function lastCardTitle({ end, split, ways }: Stage): string {
  if (end !== undefined) return "Finished";
  if (split !== undefined) return "Split";
  return ways.some(({ otherwise }) => otherwise) ? "Branch" : "Wait";
}

/** The IDs of a divided stage's halves. The first leads straight to the second. */
export interface Halves {
  first: string;
  second: string;
}

/**
 * Divides a stage before its entry action `index`, and then makes the edit `next`.
 *
 * The half with the last entry action keeps the ID. Customers who are migrated from the old stage have had all its
 * actions, so they must not land before any of them.
 */
export const divideStage = (name: string, index: number, reserved: ReservedIds, next: (halves: Halves) => Edit): Edit =>
  planStageEdit(name, (stage, journey, root) => {
    const actions = entryActions(stage);
    const firstKeepsId = index === actions.length;
    const title = firstKeepsId ? lastCardTitle(stage) : actionKinds[actions[0]?.kind ?? "email"].noun;
    const added = unusedName(journey, reserved, (count) => `${title} ${count}`);
    const halves = firstKeepsId ? { first: name, second: added.stage } : { first: added.stage, second: name };

    const first = stage.path;
    const second = ["stages", stageIndex(stage) + 1];
    const renamed = firstKeepsId ? second : first;
    const own = valueAt(root, first);
    const hasKey = (key: string) => isMap(own) && key in own;
    const removeKeys = (path: typeof first, keys: string[]) =>
      keys.filter(hasKey).map((key) => setOrRemove([...path, key], undefined));
    const removeActions = (path: typeof first, from: number, count: number) =>
      Array.from({ length: count }, () => removeItem([...path, "enter", from]));

    const goal = journey.goal?.stage === name ? [["goal", "stage"]] : [];
    const references = firstKeepsId ? [] : [...incomingReferences(journey, name), ...goal];
    const movesEmail = !firstKeepsId && actions.slice(0, index).some(({ kind }) => kind === "email");
    return combineEdits(
      ...references.map((path) => setOrRemove(path, halves.first)),
      planStageEdit(name, (now) => (text) => ({ changes: repeatStage(text, now) })),
      setOrRemove([...renamed, "stage"], added.stage),
      setOrRemove([...renamed, "title"], added.title),
      ...removeKeys(renamed, ["description"]),
      ...removeActions(second, 0, index),
      ...removeActions(first, index, actions.length - index),
      ...removeKeys(first, laterKeys),
      setOrRemove([...first, "transitions"], [immediateTransition(halves.second)]),
      ...(movesEmail ? [withStageFiltersWidened(name, halves.first)] : []),
      next(halves),
    );
  });
