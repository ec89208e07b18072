/** Helpers for reading plain values out of a parsed journey. */
import type { Path, Value } from "./nodes";

export type ValueMap = { [key: string]: Value };

export const isMap = (value: Value | undefined): value is ValueMap =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** The value at a path. A null value counts as absent, as it does on the server. */
export function valueAt(root: Value | undefined, path: Path): Value | undefined {
  let value = root;
  for (const step of path) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, step)) return undefined;
    value = (value as Record<string | number, Value>)[step];
  }
  return value ?? undefined;
}

export const textOf = (value: Value | undefined): string =>
  value === undefined || value === null ? "" : typeof value === "object" ? JSON.stringify(value) : String(value);

/** The strings of a key that takes one string or a list of them. */
export const toStringList = (value: Value | undefined): string[] =>
  (Array.isArray(value) ? value.map(textOf) : [textOf(value)]).filter((text) => text !== "");

/** The items of a key that takes one value or a list of them. */
export const listOf = (value: Value | undefined): Value[] =>
  Array.isArray(value) ? value : value === undefined ? [] : [value];

/** The signal type of an item of `all` or `sequence`, which is a type or a map with `on` and `where`. */
export const stepSignal = (step: Value | undefined): string => textOf(isMap(step) ? step["on"] : step);

export const stepSignalTypes = (value: Value | undefined): string[] => listOf(value).map(stepSignal).filter(Boolean);

/** The paths of a list's items. `repeat`, `remind` and `deadline` also accept a single map in place of a list. */
export function itemPaths(root: Value | undefined, path: Path): Path[] {
  const value = valueAt(root, path);
  if (Array.isArray(value)) return value.map((_, index) => [...path, index]);
  return isMap(value) ? [path] : [];
}
