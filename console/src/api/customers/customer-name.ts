import { FIRST_NAME_PATTERN, FULL_NAME_PATTERN, LAST_NAME_PATTERN } from "../../format/person";
import type { FactInfo } from "..";

/** The customer's name, or nothing if no attribute holds it. */
export function customerName(attributes: Record<string, FactInfo>): string {
  const text = (pattern: RegExp) =>
    Object.entries(attributes).flatMap(([name, { value }]) =>
      pattern.test(name) && value?.kind.case === "string" ? value.kind.value.trim() || [] : [],
    )[0] ?? "";
  return text(FULL_NAME_PATTERN) || `${text(FIRST_NAME_PATTERN)} ${text(LAST_NAME_PATTERN)}`.trim();
}
