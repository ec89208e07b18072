/** Prints values as YAML or JSON in the style of the surrounding document. */
import { parseDocument } from "yaml";
import type { Value } from "./nodes";

export interface PrintStyle {
  json: boolean;
  eol: string;
  /** The indentation of a nested map, and of a nested list, relative to its key. */
  mapStep: number;
  listStep: number;
}

export const MAX_LINE_WIDTH = 100;

/** Prints a string, quoted only if YAML would otherwise misread it. */
export function printString(value: string, flow: boolean, json: boolean): string {
  if (json) return JSON.stringify(value);
  if (needsNoQuotes(value, flow)) return value;
  const single = /["\\]/.test(value) && !/['\p{Cc}\p{Cs}\u2028\u2029\ufeff]/u.test(value);
  return single
    ? `'${value}'`
    : JSON.stringify(value).replace(
        /[\x7f-\x9f\u2028\u2029\ufeff]/g,
        (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`,
      );
}

/**
 * Whether a string needs no quotes: it must parse back unchanged, and start with a character that is safe in any
 * parser.
 */
function needsNoQuotes(value: string, flow: boolean): boolean {
  if (!/^(?:[\p{L}\p{N}_/(.$+<=^;\\]|-[^\s-])/u.test(value) || /[\p{Cc}\p{Cs}\u2028\u2029\ufeff]|\s$/u.test(value))
    return false;
  const read = parseDocument(flow ? `{ k: ${value} }` : `k: ${value}`, { logLevel: "silent" });
  if (read.errors.length > 0 || read.comment || read.commentBefore) return false;
  const parsed = read.toJS() as Record<string, unknown>;
  return Object.keys(parsed).length === 1 && parsed["k"] === value;
}

function printScalar(value: null | boolean | number | string, flow: boolean, style: PrintStyle): string {
  return typeof value === "string" ? printString(value, flow, style.json) : value === null ? "null" : String(value);
}

/** Prints a value in flow style: in brackets, on one line. */
export function printFlow(value: Value, style: PrintStyle): string {
  if (Array.isArray(value)) return `[${value.map((v) => printFlow(v, style)).join(", ")}]`;
  if (value === null || typeof value !== "object") return printScalar(value, true, style);
  const pairs = Object.entries(value).map(
    ([key, v]) => `${printString(key, true, style.json)}: ${printFlow(v, style)}`,
  );
  if (pairs.length === 0) return "{}";
  return style.json ? `{${pairs.join(", ")}}` : `{ ${pairs.join(", ")} }`;
}

const isCollection = (value: Value): value is Value[] | { [key: string]: Value } =>
  value !== null && typeof value === "object";
const childValues = (value: Value): Value[] =>
  Array.isArray(value) ? value : isCollection(value) ? Object.values(value) : [];

/** Whether a value is short and shallow enough to print on one line. */
export function fitsOneLine(value: Value, column: number, style: PrintStyle): boolean {
  const deep = childValues(value).some((v) => childValues(v).some((w) => isCollection(w) && childValues(w).length > 0));
  const listOfMaps = Array.isArray(value) && value.some((v) => isCollection(v) && !Array.isArray(v));
  return (
    childValues(value).length === 0 ||
    (!deep && !listOfMaps && column + printFlow(value, style).length <= MAX_LINE_WIDTH)
  );
}

/** The value of a key or an item, with the space before it. `column` is that of the key or of the item. */
export function printValue(what: Value, column: number, style: PrintStyle, of: "key" | "item", block = false): string {
  if (!isCollection(what)) {
    if (typeof what === "string" && what.includes("\n"))
      return printBlockLiteral(what, column, style) ?? ` ${printScalar(what, false, style)}`;
    return ` ${printScalar(what, false, style)}`;
  }
  const empty = childValues(what).length === 0;
  if (style.json || empty || (!block && fitsOneLine(what, column + 12, style))) return ` ${printFlow(what, style)}`;
  const step = of === "item" ? 2 : Array.isArray(what) ? style.listStep : style.mapStep;
  const inner = column + step;
  const start = of === "item" ? " " : style.eol + " ".repeat(inner);
  return start + printItems(what, inner, style).join(style.eol + " ".repeat(inner));
}

/** Prints each list item or map entry, indented for `column`. */
export function printItems(what: Value[] | { [key: string]: Value }, column: number, style: PrintStyle): string[] {
  if (Array.isArray(what)) return what.map((v) => `-${printValue(v, column, style, "item")}`);
  return Object.entries(what).map(([key, v]) => printPair(key, v, column, style));
}

export function printPair(key: string, what: Value, column: number, style: PrintStyle): string {
  return `${printString(key, false, style.json)}:${printValue(what, column, style, "key")}`;
}

/** Prints a multiline string as a `|` block. Undefined if it would need escapes or further block indicators. */
function printBlockLiteral(value: string, column: number, style: PrintStyle): string | undefined {
  if (
    style.json ||
    /[^\P{Cc}\n]|[\p{Cs}\u2028\u2029\ufeff]/u.test(value) ||
    /^[ \n]/.test(value) ||
    /[ \n]\n$/.test(value) ||
    / (?:\n|$)/.test(value)
  )
    return undefined;
  const lines = value.replace(/\n$/, "").split("\n");
  const indent = " ".repeat(column + 2);
  return ` ${value.endsWith("\n") ? "|" : "|-"}${style.eol}${lines.map((l) => (l === "" ? "" : indent + l)).join(style.eol)}`;
}
