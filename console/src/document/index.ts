// The full document API, including the YAML parser. Pages that only display a journey import from `model` instead, so
// that they don't load the parser.
export { applyChanges, ChangeComposer } from "./changes";
export type { TextChange } from "./changes";

export { addListItem, moveListItem, removeAtPath, renameStageInText, isSameValue, setAtPath, removeKey } from "./edit";
export { type DiffLine, diffLines } from "./lines";
export { locateOffset, parseProblemPath, humaniseId, isWithinPath } from "./model";
export type { Action, Journey, Trigger, JourneyRule, Stage, Transition } from "./model";
export type { Path, Span, Value } from "./nodes";
export { parseJourney, spanAtPath } from "./read";
export type { ParseResult } from "./read";
export { renameKey, unfoldCollection, editAndWrap } from "./reshape";
export { parsePlainValue } from "./tree";
export type { ParseError } from "./tree";
export {
  type ValueMap,
  isMap,
  itemPaths,
  listOf,
  stepSignalTypes,
  stepSignal,
  textOf,
  toStringList,
  valueAt,
} from "./values";
