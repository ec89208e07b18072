/**
 * The six editing operations on a journey's text. Each is a pure function that returns minimal changes, so the rest of
 * the text keeps its formatting. Unparsable text or an invalid path yields no changes.
 */
import { ChangeComposer, trimChange } from "./changes";
import type { TextChange } from "./changes";
import { fitsOneLine, printFlow, printItems, printPair, printString, printValue } from "./print";
import type { PrintStyle } from "./print";
import { findItem, nodeAt, nodeToValue } from "./nodes";
import type { Branch, BranchItem, Leaf, Node, Path, Value } from "./nodes";
import { lineEnd, lineStart, readTree } from "./tree";
import type { Tree } from "./tree";

const NO_CHANGES: TextChange[] = [];

function editTree(text: string, change: (tree: Tree, style: PrintStyle) => TextChange[]): TextChange[] {
  const read = readTree(text);
  if ("unreadable" in read) return NO_CHANGES;
  return change(read.tree, detectStyle(read.tree))
    .toSorted((a, b) => a.from - b.from || a.to - b.to)
    .flatMap((c) => trimChange(text, c));
}

/** How far the text indents maps and lists below their keys. */
function detectStyle(tree: Tree): PrintStyle {
  const steps: { map?: number; list?: number } = {};
  const inspectNode = (node: Node) => {
    if (node.kind === "leaf" || node.flow) return;
    for (const item of node.items) {
      const { value } = item;
      const first = value.kind === "leaf" || value.flow ? undefined : value.items[0];
      if (first && item.key !== undefined && value.kind !== "leaf") steps[value.kind] ??= first.column - item.column;
      inspectNode(value);
    }
  };
  inspectNode(tree.root);
  return { json: tree.json, eol: tree.eol, mapStep: steps.map ?? 2, listStep: steps.list ?? steps.map ?? 2 };
}

const isBranch = (value: Value): value is Value[] | { [key: string]: Value } =>
  value !== null && typeof value === "object";

/** Sets the value of a key or list item, and creates any missing parent maps. */
export function setAtPath(text: string, path: Path, value: Value): TextChange[] {
  return editTree(text, (tree, style) => {
    const found = findItem(tree.root, path);
    if (found) return replaceItemValue(tree, found.item, found.parent, value, style, text);
    const key = path[path.length - 1];
    const above = path.slice(0, -1);
    const parent = nodeAt(tree.root, above);
    if (typeof key !== "string") return NO_CHANGES;
    if (parent?.kind === "map") return insertKey(tree, parent, above, key, value, style);
    if (parent?.kind === "list" || (parent?.kind === "leaf" && parent.value !== null) || above.length === 0)
      return NO_CHANGES;
    return setAtPath(text, above, { [key]: value });
  });
}

function replaceItemValue(
  tree: Tree,
  item: BranchItem,
  parent: Branch,
  value: Value,
  style: PrintStyle,
  text: string,
): TextChange[] {
  const old = item.value;
  if (isSameValue(nodeToValue(old), value)) return NO_CHANGES;
  const lines = old.kind !== "leaf" && !old.flow;
  if (
    isBranch(value) &&
    old.kind !== "leaf" &&
    old.items.length > 0 &&
    collectionSize(value) > 0 &&
    (old.kind === "list") === Array.isArray(value)
  ) {
    return mergeCollection(text, findItemPath(tree.root, item), value);
  }
  if (parent.flow)
    return [
      {
        from: old.from,
        to: old.to,
        insert: (old.from === item.after && item.key !== undefined ? " " : "") + printFlow(value, style),
      },
    ];
  const insert = printValue(value, item.column, style, item.key === undefined ? "item" : "key");
  if (!lines) {
    // The old value is on its key's line. Keep any trailing comment.
    const from = old.kind === "leaf" && old.raw === "" ? item.after : old.from;
    const moved = insert.startsWith(" ") ? (from === item.after ? insert : insert.slice(1)) : insert;
    if (insert.startsWith(" ")) return [{ from, to: old.to, insert: moved }];
    const end = lineEnd(tree.text, old.to);
    return [
      { from: item.after, to: old.to, insert: "" },
      { from: end, to: end, insert },
    ];
  }
  // Replace the lines below the key, but keep a comment on the key's own line.
  const end = lineEnd(tree.text, item.after);
  if (item.key === undefined || end >= old.from) return [{ from: item.after, to: item.tail, insert }];
  return insert.startsWith(" ")
    ? [
        { from: item.after, to: item.after, insert },
        { from: end, to: item.tail, insert: "" },
      ]
    : [{ from: end, to: item.tail, insert }];
}

const collectionSize = (value: Value) =>
  Array.isArray(value) ? value.length : isBranch(value) ? Object.keys(value).length : 0;

/** Updates a map key by key, or a list item by item, so that unchanged parts keep their formatting. */
function mergeCollection(text: string, path: Path, value: Value): TextChange[] {
  const steps = new ChangeComposer(text);
  const readCurrentValue = () => {
    const read = readTree(steps.text);
    return "tree" in read ? nodeToValue(nodeAt(read.tree.root, path)) : null;
  };
  const old = readCurrentValue();
  if (Array.isArray(old) && Array.isArray(value)) {
    let head = 0;
    while (head < Math.min(old.length, value.length) && isSameValue(old[head], value[head])) head += 1;
    let tail = 0;
    while (
      tail < Math.min(old.length, value.length) - head &&
      isSameValue(old[old.length - 1 - tail], value[value.length - 1 - tail])
    )
      tail += 1;
    const both = Math.min(old.length, value.length) - head - tail;
    for (let i = head; i < head + both; i += 1) steps.apply((t) => setAtPath(t, [...path, i], value[i] ?? null));
    for (let i = old.length - tail - 1; i >= head + both; i -= 1) steps.apply((t) => removeAtPath(t, [...path, i]));
    for (let i = head + both; i < value.length - tail; i += 1)
      steps.apply((t) => addListItem(t, path, i, value[i] ?? null));
  } else if (isBranch(old) && !Array.isArray(old) && isBranch(value) && !Array.isArray(value)) {
    for (const [key, v] of Object.entries(value)) steps.apply((t) => setAtPath(t, [...path, key], v));
    for (const key of Object.keys(old))
      if (!Object.hasOwn(value, key)) steps.apply((t) => removeAtPath(t, [...path, key]));
  }
  return steps.changes();
}

function findItemPath(root: Node, wanted: BranchItem): Path {
  const searchNode = (node: Node, path: Path): Path | undefined => {
    if (node.kind === "leaf") return undefined;
    for (const [index, item] of node.items.entries()) {
      const here = [...path, item.key ?? index];
      if (item === wanted) return here;
      if (item.from <= wanted.from && wanted.to <= item.to) {
        const below = searchNode(item.value, here);
        if (below) return below;
      }
    }
    return undefined;
  };
  return searchNode(root, []) ?? [];
}

export function isSameValue(a: Value | undefined, b: Value | undefined): boolean {
  if (a === b) return true;
  if (a === undefined || b === undefined || !isBranch(a) || !isBranch(b) || Array.isArray(a) !== Array.isArray(b))
    return false;
  const [x, y] = [a as Record<string, Value>, b as Record<string, Value>];
  const keys = Object.keys(x);
  return keys.length === Object.keys(y).length && keys.every((k) => Object.hasOwn(y, k) && isSameValue(x[k], y[k]));
}

/** The conventional order of keys, which decides where a new key is inserted. */
const KEY_ORDER: Record<"journey" | "stage" | "transition" | "rule" | "deadline" | "repeat", readonly string[]> = {
  journey: [
    "journey",
    "title",
    "description",
    "zone",
    "language",
    "currency",
    "goal",
    "deadline",
    "identify_by",
    "instance_key",
    "lookback",
    "reorder_within",
    "topic",
    "require_consent",
    "reentry",
    "variables",
    "owner",
    "on_move",
    "entry",
    "exit",
    "stages",
  ],
  stage: [
    "stage",
    "title",
    "description",
    "application",
    "enter",
    "leave",
    "repeat",
    "stalled_after",
    "deadline",
    "transitions",
    "split",
    "end",
  ],
  transition: [
    "to",
    "on",
    "all",
    "sequence",
    "absent",
    "idle",
    "for",
    "otherwise",
    "at",
    "zone",
    "weekdays",
    "if_past",
    "after",
    "within",
    "where",
    "when",
    "keep",
    "do",
  ],
  rule: ["on", "where", "when", "outcome"],
  deadline: ["after", "escalate", "move"],
  repeat: ["every", "at_most", "do"],
};

function keyOrderAt(path: Path): readonly string[] {
  const names = path.filter((step) => typeof step === "string");
  if (path.length === 0) return KEY_ORDER.journey;
  const last = names[names.length - 1];
  if (names.length === 1 && last === "stages") return KEY_ORDER.stage;
  if (names.length === 1 && (last === "entry" || last === "exit")) return KEY_ORDER.rule;
  if (last === "deadline" && (names.length === 1 || names[0] === "stages")) return KEY_ORDER.deadline;
  if (names.length === 2 && names[0] === "stages" && last === "transitions") return KEY_ORDER.transition;
  if (names.length === 2 && names[0] === "stages" && last === "repeat") return KEY_ORDER.repeat;
  return [];
}

function insertKey(tree: Tree, parent: Branch, path: Path, key: string, value: Value, style: PrintStyle): TextChange[] {
  const order = keyOrderAt(path);
  const rank = order.indexOf(key);
  let at = parent.items.length;
  if (rank >= 0) {
    const later = parent.items.findIndex((i) => order.indexOf(i.key ?? "") > rank);
    if (later >= 0) at = later;
  }
  return insertItem(
    tree,
    parent,
    at,
    (column) =>
      parent.flow
        ? `${printString(key, true, style.json)}: ${printFlow(value, style)}`
        : printPair(key, value, column, style),
    style,
  );
}

const insertionAt = (place: number, insert: string): TextChange[] => [{ from: place, to: place, insert }];

/** Inserts an item, formatted like its siblings. */
function insertItem(
  tree: Tree,
  parent: Branch,
  index: number,
  write: (column: number) => string,
  style: PrintStyle,
): TextChange[] {
  const { text, eol } = tree;
  const before = parent.items[index - 1];
  const next = parent.items[index];
  const neighbour = before ?? next;
  if (!neighbour) {
    const space = parent.kind === "map" && !style.json ? " " : "";
    return [{ from: parent.from + 1, to: parent.to - 1, insert: space + write(0) + space }];
  }
  const indent = text.slice(lineStart(text, neighbour.from), neighbour.from).replace(/[^\t ]/g, " ");
  if (parent.flow) {
    const apart =
      neighbour.ownLine && (parent.items.length === 1 || parent.items.every((i) => i.ownLine))
        ? `,${eol}${indent}`
        : ", ";
    if (next) return insertionAt(next.head, write(0) + apart);
    return insertionAt(neighbour.to, apart + write(0));
  }
  // Match the number of blank lines between the neighbouring items.
  const two =
    before && parent.items[index - 2]
      ? [parent.items[index - 2], before]
      : [parent.items[index] ?? before, parent.items[index + 1]];
  const gap = two[0] && two[1] ? text.slice(two[0].tail, two[1].head) : "";
  const lines = gap.trim() === "" ? Math.max(1, gap.split("\n").length - 1) : 1;
  const apart = eol.repeat(lines) + indent;
  const column = neighbour.column;
  return before
    ? insertionAt(before.tail, apart + write(column))
    : insertionAt(next?.head ?? parent.from, write(column) + apart);
}

/** Removes a key from its map. */
export const removeKey = (text: string, path: Path): TextChange[] =>
  typeof path[path.length - 1] === "string" ? removeAtPath(text, path) : NO_CHANGES;

/** Puts an item into a list, before the one that is at `index` now. A single value, `on: a`, becomes a list. */
export function addListItem(text: string, path: Path, index: number, value: Value): TextChange[] {
  const read = readTree(text);
  if ("unreadable" in read) return NO_CHANGES;
  const list = nodeAt(read.tree.root, path);
  if (!list || (list.kind === "leaf" && list.value === null)) return setAtPath(text, path, [value]);
  if (list.kind !== "list") {
    return new ChangeComposer(text)
      .apply((t) => wrapInList(t, path))
      .apply((t) => addListItem(t, path, index, value))
      .changes();
  }
  return editTree(text, (tree, style) => {
    const at = Math.max(0, Math.min(index, list.items.length));
    if (list.items.length === 0) return setAtPath(text, path, [value]);
    return insertItem(
      tree,
      list,
      at,
      (column) => {
        if (list.flow) return printFlow(value, style);
        const like = list.items[at - 1]?.value ?? list.items[at]?.value;
        const inLines = isBranch(value) && like !== undefined && like.kind !== "leaf" && !like.flow;
        if (
          isBranch(value) &&
          collectionSize(value) > 0 &&
          !inLines &&
          !style.json &&
          !fitsOneLine(value, column, style)
        ) {
          return printItems([value], column, style).join("");
        }
        return `-${printValue(value, column, style, "item", inLines)}`;
      },
      style,
    );
  });
}

/** `deadline: { … }` becomes a list of one. */
function wrapInList(text: string, path: Path): TextChange[] {
  return editTree(text, (tree) => {
    const item = findItem(tree.root, path)?.item;
    if (!item) return NO_CHANGES;
    const { value } = item;
    if (value.kind === "leaf" || value.flow)
      return [
        { from: value.from, to: value.from, insert: "[" },
        { from: value.to, to: value.to, insert: "]" },
      ];
    const changes: TextChange[] = [{ from: value.from, to: value.from, insert: "- " }];
    for (let at = text.indexOf("\n", value.from) + 1; at > 0 && at < value.to; at = text.indexOf("\n", at) + 1) {
      if (text.slice(at, lineEnd(text, at)).trim() !== "") changes.push({ from: at, to: at, insert: "  " });
    }
    return changes;
  });
}

/** Takes an item out of its list, or a key out of its map, with the comment right above it. */
export function removeAtPath(text: string, path: Path): TextChange[] {
  return editTree(text, (tree, style) => {
    const found = findItem(tree.root, path);
    if (!found) return NO_CHANGES;
    const { item, parent, index } = found;
    const before = parent.items[index - 1];
    const next = parent.items[index + 1];
    if (!before && !next) {
      if (parent.flow) return [{ from: parent.from + 1, to: parent.to - 1, insert: "" }];
      const above = path.slice(0, -1);
      const holder = findItem(tree.root, above);
      return holder
        ? replaceItemValue(tree, holder.item, holder.parent, parent.kind === "list" ? [] : {}, style, text)
        : [{ from: item.head, to: item.tail, insert: "{}" }];
    }
    if (parent.flow) {
      if (next) return [{ from: item.head, to: next.head, insert: "" }];
      const gap = text.slice(before?.to, item.head);
      if (!gap.includes("#")) return [{ from: before?.to ?? item.head, to: item.to, insert: "" }];
      const comma = text.indexOf(",", before?.to);
      return [
        { from: comma, to: comma + 1, insert: "" },
        { from: lineEnd(text, lineStart(text, item.head) - 2), to: item.to, insert: "" },
      ];
    }
    if (next && text.slice(item.tail, next.head).trim() === "") return [{ from: item.head, to: next.head, insert: "" }];
    if (before && text.slice(before.tail, item.head).trim() === "")
      return [{ from: before.tail, to: item.tail, insert: "" }];
    // Standalone comments separate the item from its neighbours, so remove only the item's own text.
    if (!item.ownLine) return [{ from: item.head, to: item.tail, insert: "" }];
    const end = text.indexOf("\n", item.tail);
    return [{ from: lineStart(text, item.head), to: end < 0 ? text.length : end + 1, insert: "" }];
  });
}

/** Moves a list item so that it ends up at `index`. The text between items stays in place. */
export function moveListItem(text: string, path: Path, index: number): TextChange[] {
  return editTree(text, (tree) => {
    const found = findItem(tree.root, path);
    if (!found || found.parent.kind !== "list") return NO_CHANGES;
    const { parent, index: from } = found;
    const to = Math.max(0, Math.min(index, parent.items.length - 1));
    if (from === to) return NO_CHANGES;
    const slots = parent.items.map((i) => ({ from: i.head, to: parent.flow ? i.to : i.tail }));
    const changes = moveSlot(text, slots, from, to);
    if (!parent.flow) return changes;
    // In a flow list, an item's trailing comment follows the comma, so it has to be moved separately.
    const notes = parent.items.map((i) => {
      const comma = /^\s*,/.exec(text.slice(i.to))?.[0].length ?? 0;
      const note = /^[ \t]*#[^\r\n]*/.exec(text.slice(i.to + comma))?.[0].length ?? 0;
      return { from: i.to + comma, to: i.to + comma + note };
    });
    return notes.every((n) => n.from === n.to)
      ? changes
      : [...reorderSlotTexts(text, slots, from, to), ...reorderSlotTexts(text, notes, from, to)];
  });
}

type ItemSlot = { from: number; to: number };

function moveSlot(text: string, slots: ItemSlot[], from: number, to: number): TextChange[] {
  const [low, high] = [Math.min(from, to), Math.max(from, to)];
  const gaps = slots.slice(low, high).map((slot, i) => text.slice(slot.to, slots[low + i + 1]?.from));
  const gap = gaps[0] ?? "";
  const item = slots[from];
  const place = slots[to];
  if (!item || !place || gaps.some((g) => g !== gap)) return reorderSlotTexts(text, slots, from, to);
  const words = text.slice(item.from, item.to);
  return from < to
    ? [
        { from: item.from, to: item.to + gap.length, insert: "" },
        { from: place.to, to: place.to, insert: gap + words },
      ]
    : [
        { from: place.from, to: place.from, insert: words + gap },
        { from: item.from - gap.length, to: item.to, insert: "" },
      ];
}

function reorderSlotTexts(text: string, slots: ItemSlot[], from: number, to: number): TextChange[] {
  const order = slots.map((_, i) => i);
  order.splice(to, 0, ...order.splice(from, 1));
  return slots.flatMap((slot, i) => {
    const source = slots[order[i] ?? i];
    return source === undefined || source === slot
      ? []
      : [{ from: slot.from, to: slot.to, insert: text.slice(source.from, source.to) }];
  });
}

/** Renames a stage and its references in transitions, deadlines, the goal and conditions on `execution.stage`. */
export function renameStageInText(text: string, from: string, to: string): TextChange[] {
  return editTree(text, (tree, style) => {
    const changes: TextChange[] = [];
    const name = (node: Node | undefined, inFlow: boolean) => {
      if (node?.kind === "leaf" && node.raw !== "" && String(node.value ?? node.raw) === from)
        changes.push({ from: node.from, to: node.to, insert: printString(to, inFlow, style.json) });
    };
    const visit = (node: Node, path: Path) => {
      if (node.kind === "leaf") {
        if (typeof node.value === "string" && node.value.includes("execution.stage"))
          changes.push(...renameInExpression(node, from, to));
        return;
      }
      for (const [index, item] of node.items.entries()) {
        if (item.key !== undefined && isStageReference([...path, item.key])) name(item.value, node.flow);
        else visit(item.value, [...path, item.key ?? index]);
      }
    };
    visit(tree.root, []);
    return changes;
  });
}

/** Whether the value at a path is the name of a stage. */
export function isStageReference(path: Path): boolean {
  const place = path.filter((step) => typeof step === "string").join(".");
  return [
    "stages.stage",
    "stages.transitions.to",
    "stages.deadline.move",
    "stages.split.groups.to",
    "deadline.move",
    "goal.stage",
    "entry.stage",
  ].includes(place);
}

function renameInExpression(leaf: Leaf, from: string, to: string): TextChange[] {
  if (!/^\w+$/.test(from)) return NO_CHANGES;
  const changes: TextChange[] = [];
  const comparison = /execution\.(?:previous_)?stage\s*(?:[!=]=\s*(?:\\?["']|'')\w+|in\s*\[[^\]]*\])/g;
  for (const match of leaf.raw.matchAll(comparison)) {
    for (const word of match[0].matchAll(/(["'])(\w+)/g)) {
      if (word[2] !== from) continue;
      const at = leaf.from + match.index + word.index + (word[1]?.length ?? 0);
      changes.push({ from: at, to: at + from.length, insert: to });
    }
  }
  return changes;
}
