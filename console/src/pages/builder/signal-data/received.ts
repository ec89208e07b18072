// What the fields of received signals hold, judged by their names and examples.
import { type FieldType, typeOfSample } from "../../../document/field-types";
import { STEPS_PATTERN, keysOfPath, pathTitle, wordsOf } from "../../../document/field-paths";

export interface ReceivedField {
  /** Relative to the signal's data, or to an item of a list: `total`, `cart.size`, `["Due date"]`. */
  path: string;
  /** As in the signal catalogue. Empty for a field that a preset declares, until it arrives. */
  kind: string;
  example: string;
  /** The fields of a list's items. */
  items?: readonly ReceivedField[];
}

export type FieldsBySignal = ReadonlyMap<string, readonly ReceivedField[]>;

export { STEPS_PATTERN, keysOfPath, wordsOf };
export const receivedFieldTitle = pathTitle;

export const joinPath = (root: string, path: string) => (path.startsWith("[") ? root + path : `${root}.${path}`);

export const depthOf = ({ path }: ReceivedField) => keysOfPath(path).length;

const ownWords = ({ path }: ReceivedField) => wordsOf(keysOfPath(path).at(-1) ?? "").join(" ");

const MONEY_WORDS = /\b(?:total|subtotal|price|amount|revenue|cost|fee|balance|cents)\b/;
const COUNTING_WORDS =
  /\b(?:ids?|count|quantity|qty|items|units|orders|weight|grams|points|seats|users|days|hours|minutes|seconds|percent|percentage|rate)\b/;
const MOMENT_WORDS = /\b(?:at|date|time|timestamp|created|start|end|due|expires)$/;

const isNumeric = ({ kind, example }: ReceivedField) =>
  kind === "number" || (kind === "text" && /^-?\d+(?:\.\d+)?$/.test(example));

export const isMoney = (field: ReceivedField) =>
  (isNumeric(field) || field.kind === "") && MONEY_WORDS.test(ownWords(field)) && !COUNTING_WORDS.test(ownWords(field));

/** Shops often send amounts as text, such as "150.00", which a condition cannot compare with a number. */
export const isAmountInText = (field: ReceivedField) => field.kind === "text" && isMoney(field);

const isUnixTime = (field: ReceivedField) =>
  field.kind === "number" && /^[12]\d{9}(?:\d{3})?$/.test(field.example) && MOMENT_WORDS.test(ownWords(field));

/** The type that conditions see, once the journey has kept the value. */
export function typeOfField(field: ReceivedField): FieldType | undefined {
  if (isUnixTime(field)) return "date";
  return isAmountInText(field) ? "number" : typeOfSample(field, false);
}

/** The currency of an amount: the nearest field beside or above it that holds a currency's code. */
export function findCurrency(amount: ReceivedField, fields: readonly ReceivedField[]): ReceivedField | undefined {
  const amountKeys = keysOfPath(amount.path);
  const isInScope = ({ path }: ReceivedField) =>
    keysOfPath(path)
      .slice(0, -1)
      .every((key, index) => key === amountKeys[index]);
  // An erasure or a restore empties the examples.
  const canBeCode = ({ kind, example }: ReceivedField) => kind === "text" && /^(?:[a-z]{3})?$/i.test(example);
  return fields
    .filter((field) => /^currency(?: code)?$/.test(ownWords(field)) && canBeCode(field))
    .filter(isInScope)
    .toSorted((a, b) => depthOf(b) - depthOf(a))[0];
}

export const isNamedAsCents = (field: ReceivedField) => /\bcents\b/.test(ownWords(field));
