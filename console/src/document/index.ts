// The full document API, including the YAML parser. Pages that only display a journey import from `model` instead, so
// that they don't load the parser.
export { apply, Steps } from "./changes";
export type { Change } from "./changes";

export { add, move, remove, rename, same, set, unset } from "./edit";
export { type Line, lines } from "./lines";
export { at, pathOf, titleOf, within } from "./model";
export type { Action, Journey, Trigger, Rule, Stage, Way } from "./model";
export type { Path, Span, Value } from "./nodes";
export { read, spanOf } from "./read";
export type { Reading } from "./read";
export { renameKey, unfold, wrapping } from "./reshape";
export { plain } from "./tree";
export type { Unreadable } from "./tree";
export { type ValueMap, isMap, itemPaths, listOf, signalsOf, stepSignal, textOf, textsOf, valueAt } from "./values";
