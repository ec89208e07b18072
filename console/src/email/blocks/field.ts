// A field: a Liquid output, such as {{ customer.name | default: "there" }}, that the editor shows as a chip.
import { describePurchaseValue } from "../../document/purchases";
import { humaniseId } from "../../format/states";

export const FIELD_PATTERN = String.raw`\{\{(?:"[^"]*"|'[^']*'|[^"'{}])+\}\}`;
export const VALUE_PATH_PATTERN = String.raw`[A-Za-z_]\w*(?:\.\w+|\[(?:"[^"{}]*"|-?\d+)\])*`;

export interface Field {
  expression: string;
  /** The filters between the expression and the fallback. */
  format: string;
  /** Without one, a customer who lacks the value does not get the email. */
  fallback: string | undefined;
}

/** Splits a text so that the odd parts are its fields. */
export const splitAtFields = (text: string) => text.split(new RegExp(`(${FIELD_PATTERN})`));

export const mapOutsideFields = (text: string, map: (part: string) => string) =>
  splitAtFields(text)
    .map((part, index) => (index % 2 === 1 ? part : map(part)))
    .join("");

export const isValuePath = (text: string) => new RegExp(`^${VALUE_PATH_PATTERN}$`).test(text);

/** Why a text cannot be a Liquid string, which has no escapes. */
export function quotingProblem(text: string): string | undefined {
  if (/[{}\\]/.test(text)) return "Leave out braces and backslashes.";
  return text.includes('"') && text.includes("'") ? "Use only one kind of straight quotation mark." : undefined;
}

export const quote = (text: string) => (text.includes('"') ? `'${text}'` : `"${text}"`);

export function parseField(source: string): Field {
  const inner = source.replaceAll(/^\{\{-?|-?\}\}$/g, "").trim();
  const [, value = inner, quoted] = /^(.*)\|\s*default:\s*("[^"]*"|'[^']*')$/s.exec(inner) ?? [];
  const filtered = new RegExp(String.raw`^(${VALUE_PATH_PATTERN})\s*\|(?!\|)(.*)$`, "s");
  const [, expression = value, format = ""] = filtered.exec(value) ?? [];
  return { expression: expression.trim(), format: format.trim(), fallback: quoted?.slice(1, -1) };
}

export function printField({ expression, format, fallback }: Field): string {
  const steps = [expression, format, fallback !== undefined && `default: ${quote(fallback)}`];
  return `{{ ${steps.filter(Boolean).join(" | ")} }}`;
}

/** `customer.first_name` becomes "First name", and `item.price` "Item price". */
export function fieldTitle(expression: string): string {
  if (!isValuePath(expression)) return expression;
  const ofOrders = describePurchaseValue(expression);
  if (ofOrders) return ofOrders.title;

  const path = expression.replace(/^(?:customer|vars)(?=[.[])/, "").replace(/^\.(?:trigger|on_\w+?)__/, "");
  return humaniseId(path.replaceAll(/[.[\]"]+/g, " ").trim());
}
