/** Rows for `count` and `sum`, which only an audience's condition can use. `parseCondition` leaves them as expressions. */
import { type Condition, isField, isNumber, operators, parseCondition, symbols, maskNestedParts } from "./condition";
import { missingPart, printCondition, rowsOf } from "./condition-edit";
import { durationWords } from "./duration";
import { conditionLabel, fieldLabel } from "./labels";

export type Comparison = keyof typeof symbols;
export const comparisons = ["at_least", "greater", "at_most", "less", "is", "is_not"] as const;

/** `count("shop.order", "90d", WHERE) >= 2`, or the same with `sum`. Any part may still be blank. */
export interface Measure {
  /** The property to add up; undefined for a count. */
  sum: string | undefined;
  signal: string;
  within: string;
  /** A condition on the signal. */
  where: string;
  operator: Comparison;
  value: string;
}

export const blankMeasure: Measure = {
  sum: undefined,
  signal: "",
  within: "30d",
  where: "",
  operator: "at_least",
  value: "",
};

function argumentsOf(source: string): string[] {
  let from = 0;
  return (maskNestedParts(source)?.split(",") ?? []).map(({ length }) => {
    from += length + 1;
    return source.slice(from - length - 1, from - 1).trim();
  });
}

const unquote = (text: string) => text.replace(/^(["'])(.*)\1$/, "$2");

/** Undefined for anything that a row could not write back with the same meaning. */
export function parseMeasure(source: string): Measure | undefined {
  const outline = /^(count|sum)\((_*)\)\s*([=!]=|[<>]=?)\s*(\S*)$/.exec(maskNestedParts(source) ?? "");
  if (!outline) return undefined;
  const [, name = "", inside = "", symbol, value = ""] = outline;
  const [type = "", period = "", ...more] = argumentsOf(source.slice(name.length + 1, name.length + 1 + inside.length));
  const [signal, within] = [unquote(type), unquote(period)];
  const sum = name === "sum" ? (more.shift() ?? "") : undefined;
  const operator = comparisons.find((key) => symbols[key] === symbol);
  const fits =
    more.length <= 1 &&
    /^[\w.-]*$/.test(signal) &&
    /^(?:\d+[smhdw])*$/.test(within) &&
    (!sum || isField(sum)) &&
    (value === "" || isNumber(value));
  return operator && fits ? { sum, signal, within, where: more[0] ?? "", operator, value } : undefined;
}

export function printMeasure({ sum, signal, within, where, operator, value }: Measure): string {
  const quoted = [signal, within].map((text) => text && `"${text}"`);
  const parts = [...quoted, ...(sum === undefined ? [] : [sum]), ...(where === "" ? [] : [where])];
  return `${sum === undefined ? "count" : "sum"}(${parts.join(", ")}) ${symbols[operator]} ${value}`.trim();
}

const measuresOf = (condition: Condition): Measure[] =>
  condition.kind === "group"
    ? condition.items.flatMap(measuresOf)
    : condition.kind === "expression"
      ? [parseMeasure(condition.source) ?? []].flat()
      : [];

/** Whether a row of an audience's condition still has a blank part. */
export function isUnfinished(source: string): boolean {
  const condition = parseCondition(source);
  return (
    rowsOf(condition).some((row) => missingPart(row) !== undefined) ||
    measuresOf(condition).some(
      ({ sum, signal, within, where, value }) => [sum, signal, within, value].includes("") || isUnfinished(where),
    )
  );
}

function describe(condition: Condition, nested: boolean): string {
  if (condition.kind === "group") {
    const text = condition.items.map((item) => describe(item, true)).join(condition.match === "all" ? " and " : " or ");
    return nested ? `(${text})` : text;
  }
  const measure = condition.kind === "expression" ? parseMeasure(condition.source) : undefined;
  if (!measure) return conditionLabel(printCondition(condition));
  const { sum, signal, within, where, operator, value } = measure;
  const subject = sum === undefined ? "count" : `sum of ${fieldLabel(sum)}`;
  const filter = where && ` (${conditionLabel(where)})`;
  const period = durationWords(within).replace(/^1 (?=[a-z]+$)/, "");
  return `${subject} ${sum === undefined ? "of" : "in"} ${signal}${filter} in the last ${period} ${operators[operator]} ${value}`;
}

/** An audience's condition in plain words. */
export const audienceLabel = (source: string) => describe(parseCondition(source), false);
