/** Parses YAML into a tree with source positions. `model` interprets the tree as a journey. */
import { isMap, isPair, isScalar, isSeq, parseDocument } from "yaml";
import type { Node as YamlNode, Pair, YAMLMap, YAMLSeq } from "yaml";
import { nodeToValue } from "./nodes";
import type { Branch, BranchItem, Leaf, Node, Span, Value } from "./nodes";

export interface Tree {
  text: string;
  root: Node;
  /** The document is JSON, so keys and strings must be quoted. */
  json: boolean;
  /** The document's line ending. */
  eol: string;
}

export interface ParseError extends Span {
  line: number;
  message: string;
}

const MAX_TEXT_LENGTH = 1024 * 1024;

export type TreeResult = { tree: Tree } | { unreadable: ParseError };

/** Caches recent results, because several views parse the same text in turn. */
const treeCache = new Map<string, TreeResult>();
const MAX_CACHED_TREES = 8;

/** Parses YAML, or returns the position of the syntax error. */
export function readTree(text: string): TreeResult {
  const found = treeCache.get(text) ?? parseYamlTree(text);
  treeCache.delete(text);
  treeCache.set(text, found);
  for (const old of treeCache.keys()) if (treeCache.size > MAX_CACHED_TREES) treeCache.delete(old);
  return found;
}

function parseYamlTree(text: string): TreeResult {
  const fail = (message: string, from: number, to = from) => {
    const at = Math.min(from, text.length);
    return {
      unreadable: {
        message,
        from: at,
        to: Math.min(Math.max(to, at), text.length),
        line: text.slice(0, at).split("\n").length,
      },
    };
  };
  if (text.length > MAX_TEXT_LENGTH) return fail("A journey can be at most 1 MiB.", 0);
  if (text.trim() === "") return fail("The text is empty.", 0);
  const document = parseDocument(text, { keepSourceTokens: true, prettyErrors: false, logLevel: "silent" });
  const error = document.errors[0];
  if (error) return fail(withFullStop(error.message), error.pos[0], error.pos[1]);
  if (!document.contents) return fail("The text has only comments.", 0);
  try {
    const root = convertNode(text, document.contents, 0, 0);
    const json = root.kind === "map" && root.flow && root.items.every((i) => text[i.from] === '"');
    return { tree: { text, root, json, eol: text.includes("\r\n") ? "\r\n" : "\n" } };
  } catch (problem) {
    if (problem instanceof UnsupportedYamlError) return fail(problem.message, problem.at);
    throw problem;
  }
}

class UnsupportedYamlError extends Error {
  constructor(
    message: string,
    readonly at: number,
  ) {
    super(message);
  }
}

const withFullStop = (text: string) => (/[.!?]$/.test(text) ? text : `${text}.`);

function convertNode(text: string, source: YamlNode, after: number, depth: number): Node {
  const from = source.range?.[0] ?? after;
  if (depth > 64) throw new UnsupportedYamlError("The text nests deeper than 64 levels.", from);
  if (isScalar(source)) {
    const value = source.value;
    const leaf = typeof value === "bigint" ? Number(value) : value;
    if (source.range && source.range[1] > source.range[0]) {
      const to = scalarEnd(text, source.range[0], source.range[1], String(source.type));
      return { kind: "leaf", from, to, value: leaf as Leaf["value"], raw: text.slice(from, to) };
    }
    return { kind: "leaf", from: after, to: after, value: leaf as Leaf["value"], raw: "" };
  }
  if (isMap(source)) return convertBranch(text, source, depth);
  if (isSeq(source)) return convertBranch(text, source, depth);
  throw new UnsupportedYamlError("Anchors and aliases are not supported in journeys; write the value out.", from);
}

/** The end offset of a scalar. A block scalar (`|`, `>`) ends on its last line, not at the start of the next. */
function scalarEnd(text: string, from: number, to: number, type: string): number {
  if (!type.startsWith("BLOCK")) return to;
  const keeps = /^[|>][0-9]?\+/.test(text.slice(from, from + 3));
  let end = to;
  if (text[end - 1] === "\n") end -= 1;
  if (!keeps) while (end > from && /\s/.test(text[end - 1] ?? "")) end -= 1;
  else if (text[end - 1] === "\r") end -= 1;
  return end;
}

function convertBranch(text: string, source: YAMLMap | YAMLSeq, depth: number): Branch {
  const flow = source.flow === true;
  const [from, end] = source.range ?? [0, 0];
  const dashes = isSeq(source) && !flow ? dashOffsets(source) : [];
  const items: BranchItem[] = [];
  source.items.forEach((entry, index) => {
    const before = items[items.length - 1];
    items.push(
      isPair(entry)
        ? convertPair(text, entry as Pair<YamlNode, YamlNode | null>, flow, before, depth)
        : convertListItem(text, entry as YamlNode, dashes[index], flow, before, depth),
    );
  });
  const last = items[items.length - 1];
  // A comment above the document's first key belongs to the document, not to that key.
  const first = items[0];
  if (first && depth === 0) first.head = first.from;
  return {
    kind: isMap(source) ? "map" : "list",
    flow,
    from: flow ? from : (first?.from ?? from),
    to: flow || !last ? end : last.tail,
    items,
  };
}

/** Where the dashes of a list are. Trailing comments are items without a dash. */
function dashOffsets(source: YAMLSeq): number[] {
  const token = source.srcToken;
  if (token?.type !== "block-seq") return [];
  return token.items.flatMap((item) => item.start.filter((t) => t.type === "seq-item-ind").map((t) => t.offset));
}

function convertPair(
  text: string,
  entry: Pair<YamlNode, YamlNode | null>,
  flow: boolean,
  before: BranchItem | undefined,
  depth: number,
): BranchItem {
  const { key } = entry;
  if (!isScalar(key) || !key.range) throw new UnsupportedYamlError("A key must be plain text.", key?.range?.[0] ?? 0);
  const token = (entry as { srcToken?: { sep?: { type: string; offset: number }[] } }).srcToken;
  const colon = token?.sep?.find((t) => t.type === "map-value-ind");
  const after = colon ? colon.offset + 1 : key.range[1];
  const keySpan = { from: key.range[0], to: key.range[1] };
  const value: Node = entry.value
    ? convertNode(text, entry.value, after, depth + 1)
    : { kind: "leaf", from: after, to: after, value: null, raw: "" };
  return extendOverComments(
    text,
    { key: String(key.value), keySpan, after, value, from: keySpan.from, to: Math.max(value.to, after) },
    flow,
    before,
  );
}

function convertListItem(
  text: string,
  source: YamlNode,
  dash: number | undefined,
  flow: boolean,
  before: BranchItem | undefined,
  depth: number,
): BranchItem {
  const start = dash ?? source.range?.[0] ?? 0;
  const after = dash === undefined ? start : dash + 1;
  const value = convertNode(text, source, after, depth + 1);
  return extendOverComments(
    text,
    { after, value, from: dash ?? value.from, to: Math.max(value.to, after) },
    flow,
    before,
  );
}

/** Extends an item's range over its comments: directly above it, at the end of its line, and indented below it. */
function extendOverComments(
  text: string,
  item: Omit<BranchItem, "head" | "tail" | "column" | "ownLine">,
  flow: boolean,
  before: BranchItem | undefined,
): BranchItem {
  const line = lineStart(text, item.from);
  const ownLine = text.slice(line, item.from).trim() === "";
  const column = item.from - line;
  let head = item.from;
  if (ownLine) {
    const floor = before?.tail ?? 0;
    for (let at = line; at > 0;) {
      const above = lineStart(text, at - 1);
      const words = text.slice(above, at - 1);
      const indent = words.length - words.trimStart().length;
      if (above < floor || !words.trimStart().startsWith("#") || indent > column) break;
      head = above + indent;
      at = above;
    }
  }
  let tail = item.to;
  if (!flow) {
    const beside = /^[ \t]*(?:#[^\r\n]*)?/.exec(text.slice(tail, lineEnd(text, tail)))?.[0] ?? "";
    if (beside.trim() !== "") tail += beside.length;
    for (let at = nextLineStart(text, tail); at < text.length; at = nextLineStart(text, at)) {
      const words = text.slice(at, lineEnd(text, at));
      if (words.trim() === "") continue;
      const indent = words.length - words.trimStart().length;
      if (!words.trimStart().startsWith("#") || indent <= column) break;
      tail = at + words.trimEnd().length;
    }
  }
  return { ...item, head, tail, column, ownLine };
}

export const lineStart = (text: string, at: number) => (at <= 0 ? 0 : text.lastIndexOf("\n", at - 1) + 1);
/** The end of the line without its line break. */
export function lineEnd(text: string, at: number): number {
  const end = text.indexOf("\n", at);
  if (end < 0) return text.length;
  return end > at && text[end - 1] === "\r" ? end - 1 : end;
}
function nextLineStart(text: string, at: number): number {
  const end = text.indexOf("\n", at);
  return end < 0 ? text.length : end + 1;
}

/** Parses text into a plain value. Undefined if it has a syntax error. */
export function parsePlainValue(text: string): Value | undefined {
  const found = readTree(text);
  return "tree" in found ? nodeToValue(found.tree.root) : undefined;
}
