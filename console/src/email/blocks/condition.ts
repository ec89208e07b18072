// A block's Liquid condition as a field, a comparison and a value.
import { VALUE_PATH_PATTERN, fieldTitle, quote, quotingProblem } from "./field";

export const comparisons = [
  "is",
  "is not",
  "contains",
  "is more than",
  "is less than",
  "has a value",
  "has no value",
] as const;

export type Comparison = (typeof comparisons)[number];

export interface ConditionRule {
  field: string;
  comparison: Comparison;
  value: string;
}

const isNumber = (text: string) => /^-?(?:0|[1-9]\d{0,14})(?:\.\d+)?$/.test(text);

export const comparesNumbers = (comparison: Comparison) => comparison.endsWith("than");
export const takesValue = (comparison: Comparison) => !comparison.startsWith("has");

export function valueProblem({ comparison, value }: ConditionRule): string | undefined {
  if (!takesValue(comparison)) return undefined;
  if (comparesNumbers(comparison) && !isNumber(value)) return "Enter a number, such as 100 or 9.5.";
  return value === "" ? "Enter a value." : quotingProblem(value);
}

/** One source sends 5 where another sends "5", and Liquid tells them apart, so the condition accepts both. */
export function printCondition({ field, comparison, value }: ConditionRule): string {
  const spellings = isNumber(value) || /^(?:true|false)$/.test(value) ? [quote(value), value] : [quote(value)];
  const compared = (operator: string) => spellings.map((spelling) => `${field} ${operator} ${spelling}`);
  return {
    is: compared("==").join(" or "),
    "is not": compared("!=").join(" and "),
    contains: compared("contains").join(" or "),
    "is more than": `${field} != blank and double(${field}) > ${value}`,
    "is less than": `${field} != blank and double(${field}) < ${value}`,
    "has a value": `${field} != blank`,
    "has no value": `${field} == blank`,
  }[comparison];
}

/** The rule that prints as exactly this condition, if there is one. */
export function parseCondition(condition: string): ConditionRule | undefined {
  const field = new RegExp(`^${VALUE_PATH_PATTERN}`).exec(condition)?.[0] ?? "";
  const [, doubleQuoted, singleQuoted, bare] = / (?:"([^"]*)"|'([^']*)'|(\S+))$/.exec(condition) ?? [];
  const value = doubleQuoted ?? singleQuoted ?? bare ?? "";
  return comparisons
    .map((comparison) => ({ field, comparison, value: takesValue(comparison) ? value : "" }))
    .find((rule) => printCondition(rule) === condition);
}

export function describeCondition(condition: string): string {
  const rule = parseCondition(condition);
  return rule ? `${fieldTitle(rule.field)} ${rule.comparison} ${rule.value}`.trim() : fieldTitle(condition);
}
