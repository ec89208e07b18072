/**
 * Writes edited conditions back as expressions. An unfinished row is written with its operand missing
 * (`customer.country ==`), so the text stays the only state and the server refuses to publish it.
 */
import {
  type Condition,
  type HistoryCondition,
  type Row,
  isLiteral,
  methods,
  operandOf,
  symbols,
  maskNestedParts,
} from "./condition";
import { isDateOperator, printDateTest } from "./date-tests";

export const blankRow: Row = { kind: "row", field: "", operator: "is", value: "", asText: false };

export const blankHistory: HistoryCondition = { kind: "history", signal: "", happened: true, within: "" };

const valuesOf = ({ operator, value }: Row): string[] =>
  (operandOf(operator) === "list" ? value.split(",").map((item) => item.trim()) : [value]).filter(
    (item) => item !== "",
  );

/** Whether the row's value could be meant either as text or as a number or boolean. */
export const isAmbiguous = (row: Row) =>
  ["value", "list"].includes(operandOf(row.operator)) && valuesOf(row).length > 0 && valuesOf(row).every(isLiteral);

function printRow(row: Row): string {
  const { field, operator } = row;
  if (isDateOperator(operator)) return printDateTest(operator, field, row.value);
  const bare = operandOf(operator) === "number" || (isAmbiguous(row) && !row.asText);
  const operand = valuesOf(row)
    .map((value) => (bare ? value : JSON.stringify(value)))
    .join(", ");
  switch (operator) {
    case "set":
    case "not_set":
      return `${operator === "set" ? "" : "!"}has(${field})`;
    case "true":
    case "false":
      return `${field} == ${operator}`.trim();
    case "in":
    case "not_in": {
      // An empty list would be valid, and never match.
      const test = `${field} in ${operand && `[${operand}]`}`.trim();
      return operator === "in" ? test : `!(${test})`;
    }
    case "includes":
    case "not_includes": {
      const test = `${operand || "()"} in ${field}`.trim();
      return operator === "includes" ? test : `!(${test})`;
    }
    case "empty":
    case "not_empty":
      return `${field} ${operator === "empty" ? "==" : "!="} []`.trim();
    case "contains":
    case "not_contains":
    case "starts":
    case "ends":
      return `${operator === "not_contains" ? "!" : ""}${field}.${methods[operator]}(${operand})`;
    default:
      return `${field} ${symbols[operator]} ${operand}`.trim();
  }
}

function printHistory({ signal, happened, within, email }: HistoryCondition): string {
  const type = signal === "" ? "" : JSON.stringify(signal);
  return `${happened ? "" : "!"}happened(${type}${within === "" ? "" : `, "${within}"`}${email ? `, ${email}` : ""})`;
}

export function printCondition(condition: Condition, nested = false): string {
  if (condition.kind === "row") return condition.source ?? printRow(condition);
  if (condition.kind === "history") return condition.source ?? printHistory(condition);
  if (condition.kind === "expression") {
    const { source } = condition;
    const outline = maskNestedParts(source);
    if (!nested || (outline !== undefined && !/\?|\|\||&&/.test(outline))) return source;
    // A trailing comment would swallow the closing parenthesis.
    return source.includes("//") ? `(${source}\n)` : `(${source})`;
  }
  const items = condition.items.filter((item) => printCondition(item) !== "");
  const [only] = items;
  if (items.length <= 1) return only ? printCondition(only, nested) : "";
  const text = items.map((item) => printCondition(item, true)).join(condition.match === "all" ? " && " : " || ");
  return nested ? `(${text})` : text;
}

/** What an unfinished row still needs. */
export function missingPart(row: Row | HistoryCondition): "field" | "value" | "signal" | undefined {
  if (row.kind === "history") return row.signal === "" ? "signal" : undefined;
  if (row.field === "") return "field";
  return operandOf(row.operator) !== "none" && valuesOf(row).length === 0 ? "value" : undefined;
}

export const rowsOf = (condition: Condition): (Row | HistoryCondition)[] =>
  condition.kind === "group" ? condition.items.flatMap(rowsOf) : condition.kind === "expression" ? [] : [condition];
