/** Parses a journey's text into a model with source positions. */
import { type Journey, journeyOf } from "./model";
import { find, valueOf } from "./nodes";
import type { Path, Span, Value } from "./nodes";
import { readTree } from "./tree";
import type { Unreadable } from "./tree";

export type Reading = { journey: Journey; value: Value } | { unreadable: Unreadable };

const readings = new WeakMap<object, Reading>();

/** Parses a journey, or returns the position of the syntax error. */
export function read(text: string): Reading {
  const result = readTree(text);
  if ("unreadable" in result) return result;
  const { root } = result.tree;
  const known = readings.get(result);
  if (known) return known;
  const reading: Reading =
    root.kind === "map"
      ? { value: valueOf(root), journey: journeyOf(root) }
      : {
          unreadable: {
            from: 0,
            to: 0,
            line: 1,
            message: "A journey is a map of keys, such as `journey:` and `stages:`.",
          },
        };
  readings.set(result, reading);
  return reading;
}

/** Where the value at a path is written. */
export function spanOf(text: string, path: Path): Span | undefined {
  const result = readTree(text);
  const found = "tree" in result ? find(result.tree.root, path)?.item : undefined;
  return found && { from: found.value.from, to: found.value.to };
}
