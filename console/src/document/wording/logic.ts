/**
 * Works out what an expression says about the signals of one type. Two filters can then be compared even if they are
 * bracketed differently, or combine several types in different ways.
 */
import { maskNestedParts, parseCondition } from "../condition";

/** A constant, a test that is not analysed further, or a group. */
export type Term = boolean | string | { match: "all" | "any"; items: readonly Term[] };

/** An expression without a value, which leaves a variable as it is. */
export const NO_VALUE = "{}.unchanged";

const STRING_PATTERN = String.raw`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`;
const TYPE_PATTERN = String.raw`["'][\w.-]+["']`;
const TYPE_TEST_PATTERN = new RegExp(
  String.raw`^signal\.type\s*(?:([=!])=\s*(${TYPE_PATTERN})|in\s*\[\s*(${TYPE_PATTERN}(?:\s*,\s*${TYPE_PATTERN})*)\s*\])$`,
);

/** Reads `signal.type == "a"`, `signal.type != "a"` or `signal.type in ["a", "b"]`. */
export function parseTypeTest(source: string): { types: string[]; negated: boolean } | undefined {
  const [, sign, one, several] = TYPE_TEST_PATTERN.exec(source) ?? [];
  const types = (one ?? several)?.match(/[\w.-]+/g);
  return types ? { types, negated: sign === "!" } : undefined;
}

export function printTypeTest(types: readonly string[]): string {
  const list = types.map((type) => JSON.stringify(type)).join(", ");
  return types.length > 1 ? `signal.type in [${list}]` : `signal.type == ${list}`;
}

/** Removes the parentheses around a whole expression. */
export function unwrap(source: string): string {
  const text = source.trim();
  return /^\(_+\)$/.test(maskNestedParts(text) ?? "") ? unwrap(text.slice(1, -1)) : text;
}

/** Splits `test ? chosen : other`. */
export function splitChoice(source: string): { test: string; chosen: string; other: string } | undefined {
  const outline = maskNestedParts(source) ?? "";
  const question = outline.indexOf("?");
  const colon = outline.indexOf(":", question);
  if (question < 0 || colon < 0) return undefined;

  return {
    test: source.slice(0, question).trim(),
    chosen: source.slice(question + 1, colon).trim(),
    other: source.slice(colon + 1).trim(),
  };
}

/** Splits `left > right`, if that is the whole expression. */
export function splitComparison(source: string): { left: string; symbol: string; right: string } | undefined {
  const outline = maskNestedParts(source) ?? "";
  const [symbol, ...others] = outline.matchAll(/[=!]=|[<>]=?|\?|&&|\|\|/g);
  if (!symbol || others.length > 0 || !/[=<>]/.test(symbol[0])) return undefined;

  const right = source.slice(symbol.index + symbol[0].length);
  return { left: source.slice(0, symbol.index).trim(), symbol: symbol[0], right: right.trim() };
}

function splitAt(source: string, separator: string): string[] {
  let from = 0;
  return (maskNestedParts(source) ?? source).split(separator).map(({ length }) => {
    from += length + separator.length;
    return source.slice(from - length - separator.length, from - separator.length);
  });
}

export function combine(match: "all" | "any", terms: readonly Term[]): Term {
  const decisive = match === "any";
  if (terms.includes(decisive)) return decisive;

  const items = terms
    .filter((term) => term !== !decisive)
    .flatMap((term) => (typeof term === "object" && term.match === match ? term.items : [term]));
  return items.length > 1 ? { match, items } : (items[0] ?? !decisive);
}

/** The expression of a single condition row, which may contain `&&` or `||` and must stay in one piece. */
function asSingleRow(source: string): string | undefined {
  const [only, ...others] = parseCondition(source).items;
  return others.length === 0 && (only?.kind === "row" || only?.kind === "history") ? only.source : undefined;
}

/** Every render compares each rule with the conditions of the workspace's events, which rarely change. */
const decided = new Map<string, Term>();
const MAX_DECIDED = 2_000;

/** A condition, with its tests of `signal.type` decided for `type`. An empty condition is true. */
export function conditionForType(condition: string, type: string): Term {
  const key = `${type} ${condition}`;
  const term = decided.get(key) ?? decideTypeTests(condition, type);
  if (decided.size >= MAX_DECIDED) decided.clear();
  decided.set(key, term);
  return term;
}

function decideTypeTests(condition: string, type: string): Term {
  const source = unwrap(condition);
  if (source === "" || source === "true" || source === "false") return source !== "false";
  const outline = maskNestedParts(source);
  if (outline === undefined) return source;

  const test = parseTypeTest(source);
  if (test) return test.types.includes(type) !== test.negated;
  const row = source.includes("signal.type") ? undefined : asSingleRow(condition);
  if (row !== undefined) return row;

  const choice = splitChoice(source);
  if (choice) {
    const answer = conditionForType(choice.test, type);
    return typeof answer === "boolean" ? conditionForType(answer ? choice.chosen : choice.other, type) : source;
  }

  const separator = ["||", "&&"].find((one) => outline.includes(one));
  if (separator !== undefined) {
    const items = splitAt(source, separator).map((part) => conditionForType(part, type));
    return combine(separator === "||" ? "any" : "all", items);
  }

  const negated = /^!\s*\(_+\)$/.test(outline) ? conditionForType(source.slice(1), type) : source;
  return typeof negated === "boolean" ? !negated : source;
}

/** The value of an expression for `type`, without the guards that leave a variable unchanged. */
export function valueForType(expression: string, type: string): string {
  const source = unwrap(expression);
  if (/^string\(_+\)$/.test(maskNestedParts(source) ?? "")) {
    const value = valueForType(source.slice("string".length), type);
    return /^string\(_+\)$/.test(maskNestedParts(value) ?? "") ? value : `string(${value})`;
  }
  const choice = splitChoice(source);
  if (!choice) return source;

  const answer = conditionForType(choice.test, type);
  if (typeof answer === "boolean") return valueForType(answer ? choice.chosen : choice.other, type);
  return choice.other === NO_VALUE ? valueForType(choice.chosen, type) : source;
}

export function printTerm(term: Term, nested = false): string {
  if (typeof term === "boolean") return String(term);
  if (typeof term === "string") {
    const outline = maskNestedParts(term);
    if (!nested || (outline !== undefined && !/\?|\|\||&&/.test(outline))) return term;
    // A trailing comment would swallow the closing parenthesis.
    return outline === undefined && term.includes("//") ? `(${term}\n)` : `(${term})`;
  }
  const text = term.items.map((item) => printTerm(item, true)).join(term.match === "all" ? " && " : " || ");
  return nested ? `(${text})` : text;
}

/** Equal for terms that differ only in spacing, repetition or the order of their items. */
export function termKey(term: Term): string {
  if (typeof term !== "object")
    return String(term).replaceAll(new RegExp(String.raw`(${STRING_PATTERN})|\s+`, "g"), "$1");

  const keys = [...new Set(term.items.map(termKey))].toSorted();
  return keys.length === 1 ? keys.join() : `${term.match}(${keys.join()})`;
}

/** The parts of a term that must all be true. */
export const requiredParts = (term: Term): readonly Term[] =>
  term === true ? [] : typeof term === "object" && term.match === "all" ? term.items : [term];

/** A condition that needs all of these parts. It is empty if there are none. */
export function printRequiredParts(parts: readonly Term[]): string {
  const term = combine("all", parts);
  return term === true ? "" : printTerm(term);
}
