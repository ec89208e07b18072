/** Rows for `count` and `sum`, which only an audience's condition can use. `parseCondition` leaves them as expressions. */
import {
  type Condition,
  isField,
  isNumber,
  operatorLabels,
  parseCondition,
  operatorSymbols,
  maskNestedParts,
  splitTopLevel,
} from "./condition";
import { lacksOperand, missingRowInput, printCondition, flattenRows } from "./condition-edit";
import { fieldLabel } from "./labels";
import { hasBlankSubscriberCondition } from "./subscriber-tests";
import { conditionClause, periodOf, selectionOfRow, signalFilterClause } from "./wording/conditions";
import { quotedSignal } from "./wording/signals";
import { type Wording, technicalWording } from "./wording/vocabulary";

export type ComparisonOperator = keyof typeof operatorSymbols;
export const comparisonOperators = ["at_least", "greater", "at_most", "less", "is", "is_not"] as const;

/** `count("shop.order", "90d", WHERE) >= 2`, or the same with `sum`. Any part may still be blank. */
export interface MeasureCondition {
  /** The property to add up; undefined for a count. */
  sum: string | undefined;
  signal: string;
  /** A duration; blank for all time. */
  within: string;
  /** A condition on the signal. */
  where: string;
  operator: ComparisonOperator;
  value: string;
}

const unquote = (text: string) => text.replace(/^(["'])(.*)\1$/, "$2");

/** Undefined for anything that a row could not write back with the same meaning. */
export function parseMeasure(source: string): MeasureCondition | undefined {
  const outline = /^(count|sum)\((_*)\)\s*([=!]=|[<>]=?)\s*(\S*)$/.exec(maskNestedParts(source) ?? "");
  if (!outline) return undefined;
  const [, name = "", inside = "", symbol, value = ""] = outline;
  const list = source.slice(name.length + 1, name.length + 1 + inside.length);
  const [type = "", ...more] = splitTopLevel(list, maskNestedParts(list) ?? "", ",");
  const signal = unquote(type);
  const within = /^(?:\d+[smhdw])+$/.test(unquote(more[0] ?? "")) ? unquote(more.shift() ?? "") : "";
  const sum = name === "sum" ? (more.shift() ?? "") : undefined;
  const operator = comparisonOperators.find((key) => operatorSymbols[key] === symbol);
  const fits =
    more.length <= 1 && /^[\w.-]*$/.test(signal) && (!sum || isField(sum)) && (value === "" || isNumber(value));
  return operator && fits ? { sum, signal, within, where: more[0] ?? "", operator, value } : undefined;
}

export function printMeasure({ sum, signal, within, where, operator, value }: MeasureCondition): string {
  const quoted = [signal && `"${signal}"`, ...(within === "" ? [] : [`"${within}"`])];
  const parts = [...quoted, ...(sum === undefined ? [] : [sum]), ...(where === "" ? [] : [where])];
  return `${sum === undefined ? "count" : "sum"}(${parts.join(", ")}) ${operatorSymbols[operator]} ${value}`.trim();
}

const collectMeasures = (condition: Condition): MeasureCondition[] =>
  condition.kind === "group"
    ? condition.items.flatMap(collectMeasures)
    : condition.kind === "expression"
      ? [parseMeasure(condition.source) ?? []].flat()
      : [];

/** Whether a row of an audience's condition still has a blank part. */
export function isUnfinished(source: string): boolean {
  const condition = parseCondition(source);
  return (
    lacksOperand(source) ||
    flattenRows(condition).some(
      (row) => missingRowInput(row) !== undefined || (row.kind === "history" && isUnfinished(row.where ?? "")),
    ) ||
    hasBlankSubscriberCondition(condition) ||
    collectMeasures(condition).some(
      ({ sum, signal, where, value }) => [sum, signal, value].includes("") || isUnfinished(where),
    )
  );
}

function describeCondition(condition: Condition, nested: boolean, wording: Wording): string {
  if (condition.kind === "group") {
    const text = condition.items
      .map((item) => describeCondition(item, true, wording))
      .join(condition.match === "all" ? " and " : " or ");
    return nested ? `(${text})` : text;
  }
  const measure = condition.kind === "expression" ? parseMeasure(condition.source) : undefined;
  if (!measure) return conditionClause(printCondition(condition), wording);
  const { sum, signal, operator, value } = measure;
  const selection = selectionOfRow(measure, wording.vocabulary);
  const title = selection.events[0] ? `“${selection.events[0].sentence}”` : quotedSignal(signal, wording);
  const subject = sum === undefined ? "count" : `sum of ${fieldLabel(sum)}`;
  const filter = signalFilterClause(selection, wording);
  return `${subject} ${sum === undefined ? "of" : "in"} ${title}${filter}${periodOf(measure)} ${operatorLabels[operator]} ${value}`;
}

/** An audience's condition in plain words. */
export const audienceLabel = (source: string, wording = technicalWording) =>
  describeCondition(parseCondition(source), false, wording);
