/** Parses a journey's text into a model with source positions. */
import { type Journey, journeyFromTree } from "./model";
import { findItem, nodeToValue } from "./nodes";
import type { Path, Span, Value } from "./nodes";
import { readTree } from "./tree";
import type { ParseError } from "./tree";

export type ParseResult = { journey: Journey; value: Value } | { unreadable: ParseError };

const parseCache = new WeakMap<object, ParseResult>();

/** Parses a journey, or returns the position of the syntax error. */
export function parseJourney(text: string): ParseResult {
  const result = readTree(text);
  if ("unreadable" in result) return result;
  const { root } = result.tree;
  const known = parseCache.get(result);
  if (known) return known;
  const reading: ParseResult =
    root.kind === "map"
      ? { value: nodeToValue(root), journey: journeyFromTree(root) }
      : {
          unreadable: {
            from: 0,
            to: 0,
            line: 1,
            message: "A journey is a map of keys, such as `journey:` and `stages:`.",
          },
        };
  parseCache.set(result, reading);
  return reading;
}

/** Where the value at a path is written. */
export function spanAtPath(text: string, path: Path): Span | undefined {
  const result = readTree(text);
  const found = "tree" in result ? findItem(result.tree.root, path)?.item : undefined;
  return found && { from: found.value.from, to: found.value.to };
}
