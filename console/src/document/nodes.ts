/** A syntax tree with source positions. It is independent of YAML, which `tree` parses, and of the journey language. */

/** A JSON value. */
export type Value = null | boolean | number | string | Value[] | { [key: string]: Value };
/** Where a value is: `['stages', 0, 'transitions', 1, 'to']`. */
export type Path = readonly (string | number)[];

/** A range of offsets in the text. `to` is exclusive. */
export interface Span {
  from: number;
  to: number;
}

export interface Leaf extends Span {
  kind: "leaf";
  value: null | boolean | number | string;
  raw: string;
}
/** A map or a list. `flow`: written in brackets. */
export interface Branch extends Span {
  kind: "map" | "list";
  flow: boolean;
  items: BranchItem[];
}
export type Node = Leaf | Branch;

/** One item of a list, or one key of a map with its value. */
export interface BranchItem extends Span {
  /** The key; for a list, undefined. */
  key?: string;
  keySpan?: Span;
  /** The offset just after the colon or dash, where a missing value would be inserted. */
  after: number;
  value: Node;
  /** The start offset, including any comment directly above the item. */
  head: number;
  /** The end offset, including a trailing comment and any more deeply indented comments below. */
  tail: number;
  /** The column at which it begins, from 0. */
  column: number;
  /** Whether only whitespace precedes the item on its line. */
  ownLine: boolean;
}

/** The item at a path, and the branch that it is in. */
export function findItem(root: Node, path: Path): { item: BranchItem; parent: Branch; index: number } | undefined {
  let here: Node = root;
  let found: { item: BranchItem; parent: Branch; index: number } | undefined;
  for (const step of path) {
    if (here.kind === "leaf") return undefined;
    const parent: Branch = here;
    const index = typeof step === "number" ? step : parent.items.findIndex((i) => i.key === step);
    const item = parent.items[index];
    if (!item || (parent.kind === "list") !== (typeof step === "number")) return undefined;
    found = { item, parent, index };
    here = item.value;
  }
  return found;
}

/** The node at a path. */
export const nodeAt = (root: Node, path: Path): Node | undefined =>
  path.length === 0 ? root : findItem(root, path)?.item.value;

/** Converts a node to a plain value. */
export function nodeToValue(here: Node | undefined): Value {
  if (!here) return null;
  if (here.kind === "leaf") return here.value;
  if (here.kind === "list") return here.items.map((i) => nodeToValue(i.value));
  return Object.fromEntries(here.items.map((i) => [i.key ?? "", nodeToValue(i.value)]));
}

const EMPTY_SPAN = { from: 0, to: 0 };

/** Converts a plain value to a node without source positions. */
export function valueToNode(value: Value): Node {
  if (value === null || typeof value !== "object")
    return { kind: "leaf", value, raw: value === null ? "" : String(value), ...EMPTY_SPAN };
  const item = (value: Value, key?: string): BranchItem => ({
    ...(key === undefined ? {} : { key }),
    value: valueToNode(value),
    after: 0,
    head: 0,
    tail: 0,
    column: 0,
    ownLine: false,
    ...EMPTY_SPAN,
  });
  const items = Array.isArray(value)
    ? value.map((one) => item(one))
    : Object.entries(value).map(([key, one]) => item(one, key));
  return { kind: Array.isArray(value) ? "list" : "map", flow: true, items, ...EMPTY_SPAN };
}
