/** The kinds of action, and where a stage lists them. */
import type { Path, Value } from "./nodes";
import { isMap, itemPaths, valueAt } from "./values";
import { parsePlace } from "./place";

/** `verb` names the action in menus, `noun` on cards. */
export const actionKinds = {
  email: { verb: "Send email", noun: "Email" },
  add_tags: { verb: "Add tag", noun: "Add tag" },
  remove_tags: { verb: "Remove tag", noun: "Remove tag" },
  task: { verb: "Create task", noun: "Task" },
  webhook: { verb: "Call webhook", noun: "Webhook" },
  signal: { verb: "Send signal", noun: "Signal" },
  call: { verb: "Call worker", noun: "Worker" },
  update: { verb: "Update CRM record", noun: "Update" },
  create: { verb: "Create CRM record", noun: "Create" },
  convert: { verb: "Convert CRM record", noun: "Convert" },
  tag: { verb: "Tag CRM record", noun: "Tag" },
  log: { verb: "Write to log", noun: "Log" },
} as const;

export type ActionKind = keyof typeof actionKinds;

/** The kinds that menus offer, with their names. The other record actions are chosen in the form of `update`. */
export const offeredActions = (Object.keys(actionKinds) as ActionKind[])
  .filter((kind) => !["create", "convert", "tag"].includes(kind))
  .map((kind) => [kind, actionKinds[kind].verb] as const);

/** Whether an action changes the customer's own tags. The kind `tag` changes a record in a CRM. */
export const isTagAction = (kind: ActionKind) => kind === "add_tags" || kind === "remove_tags";

export const isActionKind = (word: string): word is ActionKind => Object.hasOwn(actionKinds, word);

/** An action is a map with one key, its kind. */
export const actionKindOf = (action: Value | undefined): ActionKind | undefined =>
  isMap(action) ? Object.keys(action).find(isActionKind) : undefined;

/** The paths of all actions of a stage, or of the journey itself for the empty path. */
export function actionPaths(root: Value, owner: Path): Path[] {
  const nestedListPaths = (list: string, key: string) =>
    itemPaths(root, [...owner, list]).map((item) => [...item, key]);
  return [
    [...owner, "enter"],
    ...nestedListPaths("repeat", "do"),
    ...nestedListPaths("remind", "do"),
    ...nestedListPaths("deadline", "escalate"),
    ...nestedListPaths("transitions", "do"),
    [...owner, "leave"],
    [...owner, "on_move"],
  ].flatMap((list) => (Array.isArray(valueAt(root, list)) ? itemPaths(root, list) : []));
}

export const allActionPaths = (root: Value): Path[] =>
  [[], ...itemPaths(root, ["stages"])].flatMap((owner) => actionPaths(root, owner));

/** Reduces an action's place, or its path after the stage, to a common form: `stage/cart/repeat/0/do/1` is `repeat/0/1`. */
export function actionKey(place: string | Path): string {
  if (typeof place === "string") {
    const { stage, part, index, action } = parsePlace(place);
    return stage === undefined ? "" : [part, index, action].filter((step) => step !== undefined).join("/");
  }
  const [list, ...rest] = place.filter((step) => step !== "do" && step !== "escalate");
  // A single repeat, reminder or deadline is written without a list.
  const indexes = rest.length === 1 && list !== "enter" && list !== "leave" ? [0, ...rest] : rest;
  return [list === "transitions" ? "transition" : list, ...indexes].join("/");
}
