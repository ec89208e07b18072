// The fields that a signal has by its meaning, such as an order's total, whatever its application calls them.
import { type Path, type Value, isMap, listOf, textOf, toStringList, valueAt } from "../../../document";
import { dataPathOf, pathsBelow } from "../../../document/field-paths";
import { readSelection } from "../../../document/wording/events";
import { NO_VALUE, printTypeTest, valueForType } from "../../../document/wording/logic";
import {
  type BusinessEvent,
  type MeaningField,
  type Meanings,
  kindOf,
  noMeanings,
} from "../../../document/wording/vocabulary";
import type { FieldsBySignal } from "./received";

/** What the builder knows about the workspace's signals. */
export interface SignalKnowledge {
  received: FieldsBySignal;
  meanings?: Meanings;
}

/** The business events that the rules at these paths wait for, including those in their steps. */
export function eventsOfRules(root: Value, rules: readonly Path[], meanings = noMeanings): BusinessEvent[] {
  const owners = rules.flatMap((path) => {
    const steps = ["all", "sequence"].flatMap((key) => listOf(valueAt(root, [...path, key])));
    return [valueAt(root, path), ...steps.map((step) => (isMap(step) ? step : { on: step }))];
  });
  const events = owners.flatMap((owner) => {
    const types = toStringList(valueAt(owner, ["on"]));
    return readSelection(types, textOf(valueAt(owner, ["where"])), meanings.events).events;
  });
  return [...new Set(events)];
}

/** The fields that at least one of the events has. */
export function meantFieldsOf(events: readonly BusinessEvent[], meanings = noMeanings): MeaningField[] {
  const fields = events.flatMap((event) =>
    (kindOf(meanings, event)?.fields ?? []).filter(({ name }) => name in event.fields),
  );
  return [...Map.groupBy(fields, ({ name }) => name).values()].flatMap((same) => same.slice(0, 1));
}

/**
 * One expression for a field of several events. It has no value for those of `types` whose event lacks the field, and is
 * undefined if they all do.
 */
export function printMeantField(
  events: readonly BusinessEvent[],
  types: readonly string[],
  read: (event: BusinessEvent) => string | undefined,
): string | undefined {
  const expressionFor = (type: string) =>
    events.filter(({ on }) => on.includes(type)).flatMap((event) => read(event) ?? [])[0];
  const groups = [...Map.groupBy(types, expressionFor)];
  if (groups.length <= 1) return groups[0]?.[0];

  const clauses = groups.flatMap(([expression, own]) =>
    expression ? `${printTypeTest(own)} ? (${expression}) : ` : [],
  );
  return clauses.join("") + NO_VALUE;
}

/** For an expression that maps over a list in the data: the list, the item fields it reads, and those that give the name. */
export function readItemPaths(expression: string): { list: string; fields: string[]; names: string[] } | undefined {
  const [list] = pathsBelow("signal.data", expression);
  const item = /\.map\((\w+),/.exec(expression)?.[1];
  if (list === undefined || item === undefined) return undefined;

  const name = /"name": (.*?)(?:, "\w+":|\})/.exec(expression)?.[1] ?? "";
  const names = pathsBelow(item, name.replaceAll(/\bhas\([^)]*\)/g, ""));
  return { list, fields: pathsBelow(item, expression), names };
}

/** A received value of the field, if its expression only reads and converts one field of the data or names its items. */
export function meantExample(expression: string, types: readonly string[], received: FieldsBySignal): string {
  const examples = types.flatMap((type) => {
    const value = valueForType(expression, type);
    const items = readItemPaths(value);
    if (items) {
      const list = received.get(type)?.find((field) => field.path === items.list);
      return list?.items?.find((field) => field.path === items.names[0])?.example || [];
    }

    const [path, ...others] = pathsBelow("signal.data", value);
    if (path === undefined || others.length > 0 || /[/*+]/.test(value)) return [];
    return received.get(type)?.find((field) => field.path === path && field.kind !== "null")?.example || [];
  });
  return examples[0] ?? "";
}

/**
 * How a type names a record, by its meanings: a path in its data, or an expression in parentheses. Undefined if no
 * meaning of the type has that field.
 */
export function meantRecordField(type: string, record: string, meanings = noMeanings): string | undefined {
  const expression = meanings.events.find(({ on, fields }) => on.includes(type) && record in fields)?.fields[record];
  return expression === undefined ? undefined : toRecordField(valueForType(expression, type));
}

/** A key is always read as text. Without `string`, a null stays a missing key instead of becoming an empty one. */
export function toRecordField(expression: string): string {
  const value = valueForType(expression, "");
  const converted = /^string\((.*)\)$/s.exec(value)?.[1] ?? value;
  return dataPathOf(converted) ?? `(${expression})`;
}
