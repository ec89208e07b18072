/** The type of a condition's field, which decides the row's operators and how its value is written. */
import { type Operator, type FieldCondition, isNumber, operandKindOf } from "./condition";
import { isAmbiguous } from "./condition-edit";
import { dateOperators } from "./date-tests";

/** `texts`, `numbers` and `objects` are lists. `digits` is text that an audience can also read as a number. */
export type FieldType = "text" | "digits" | "number" | "boolean" | "date" | "texts" | "numbers" | "objects";

/** By the kind of a meaning's field. The other kinds are text. */
export const meantFieldTypes: Partial<Record<string, FieldType>> = {
  amount: "number",
  time: "date",
  boolean: "boolean",
  names: "texts",
};

const valueOperators = ["is", "is_not", "in", "not_in"] as const;
const listOperators = ["includes", "not_includes", "empty", "not_empty"] as const;
const textOperators = ["contains", "not_contains", "starts", "ends"] as const;
const numberOperators = ["greater", "at_least", "less", "at_most"] as const;
const operatorsByType: Record<FieldType, readonly Operator[]> = {
  text: [...valueOperators, ...textOperators],
  digits: [...valueOperators, ...textOperators, ...numberOperators],
  number: [...valueOperators, ...numberOperators],
  boolean: ["true", "false"],
  date: dateOperators,
  texts: listOperators,
  numbers: listOperators,
  objects: ["empty", "not_empty"],
};

export const operatorFitsType = (operator: Operator, type: FieldType | undefined) =>
  !type || operator === "set" || operator === "not_set" || operatorsByType[type].includes(operator);

const untypedOperators = new Set<Operator>([
  "is",
  "is_not",
  "in",
  "contains",
  "not_contains",
  "greater",
  "less",
  "in_last",
  "true",
  "set",
  "not_set",
]);

/** Whether a field's menu lists the operator from the start. */
export const isCommonOperator = (operator: Operator, type: FieldType | undefined) =>
  type ? operatorFitsType(operator, type) : untypedOperators.has(operator);

const DATE_PATTERN =
  /^(?:\d{4}([-/])[01]\d\1[0-3]\d|\d\d?\.\d\d?\.\d{4}|(?:Jan|Feb|Ma|Apr|Ju|Aug|Sep|Oct|Nov|Dec)[a-z]* \d\d?, \d{4})(?:$|[T ]\d)/;

/** The type of a field in the signal catalogue. Audiences are `lenient`: they read "150.00" as a number. */
export function typeOfSample(
  { kind, example }: { kind: string; example: string },
  lenient: boolean,
): FieldType | undefined {
  if (kind === "number" || kind === "boolean") return kind;
  if (kind === "list" && example.startsWith("[{")) return "objects";
  if (kind === "list") return /^\[-?\d/.test(example) ? "numbers" : "texts";
  if (kind !== "text") return undefined;
  if (lenient && /^-?\d+\.\d\d$/.test(example)) return "number";
  if (lenient && isNumber(example)) return "digits";
  if (lenient && /^(?:true|false)$/i.test(example)) return "boolean";
  return DATE_PATTERN.test(example) ? "date" : "text";
}

/** Applies an edit to a row. `type` is the field's type after the edit, and `offered` lists the available operators. */
export function editRow(
  row: FieldCondition,
  parts: Partial<FieldCondition>,
  type: FieldType | undefined,
  offered: readonly Operator[],
): FieldCondition {
  const next: FieldCondition = { ...row, ...parts, source: undefined };
  if (next.field !== row.field && !operatorFitsType(next.operator, type))
    next.operator = offered.find((operator) => operatorFitsType(operator, type)) ?? next.operator;
  const before = operandKindOf(row.operator);
  const after = operandKindOf(next.operator);
  const isTime = [before, after].some((operand) => operand === "day" || operand === "duration");
  if ((isTime && before !== after) || (after === "number" && !isNumber(next.value))) next.value = "";
  // Digit strings are compared as text, or the postcode 1067 would equal 01067. A row that already has such a value
  // keeps its setting, because it may be comparing amounts.
  const isDecided = type === "digits" && next.field === row.field && isAmbiguous(row);
  if (type && !isDecided) next.asText = !["number", "numbers", "boolean"].includes(type);
  return next;
}
