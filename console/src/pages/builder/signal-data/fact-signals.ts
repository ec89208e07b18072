// Finds the signal types that a journey depends on without naming them, because it reads their facts.
import type { Value } from "../../../document";

const CONDITION_KEYS = new Set(["when", "where"]);
const TAG_PATTERN = /\{\{.*?\}\}|\{%.*?%\}/gs;
const QUOTED_PATTERN = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'/g;
const PATH_PATTERN = /(?<![\w.])[A-Za-z_]\w*(?:\.\w+)+/g;
const BUILT_IN_PATTERN = /^(?:customer|signal|vars|execution|actions)\./;

function listExpressions(value: Value, key: string): string[] {
  if (typeof value === "string") return CONDITION_KEYS.has(key) ? [value] : (value.match(TAG_PATTERN) ?? []);
  if (value === null || typeof value !== "object") return [];
  return Object.entries(value).flatMap(([inner, child]) => listExpressions(child, inner));
}

/** Of `types`, those that set a fact that the journey reads, as `shop.order.updated` sets `shop.order.status`. */
export function listFactSignals(root: Value, types: readonly string[]): string[] {
  const facts = listExpressions(root, "")
    .flatMap((expression) => expression.replaceAll(QUOTED_PATTERN, "").match(PATH_PATTERN) ?? [])
    .filter((path) => !BUILT_IN_PATTERN.test(path));
  return types.filter((type) => {
    const object = type.slice(0, type.lastIndexOf(".") + 1);
    return object !== "" && facts.some((fact) => fact.startsWith(object));
  });
}
