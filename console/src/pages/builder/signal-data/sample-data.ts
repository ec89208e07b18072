// Data for the signals of a test, so that the journey finds its key and the fields that its steps use.
import { type Journey, type Value, type ValueMap, isMap } from "../../../document";
import { isNumber, parseCondition } from "../../../document/condition";
import { dataPathOf, pathsBelow } from "../../../document/field-paths";
import { type Term, conditionForType, valueForType } from "../../../document/wording/logic";
import { type BusinessEvent, type Meanings, noMeanings } from "../../../document/wording/vocabulary";
import { eventsOfRules, meantFieldsOf } from "./meant-fields";
import { type KeptField, readKeptFields } from "./kept-fields";
import {
  type FieldsBySignal,
  type ReceivedField,
  isMoney,
  keysOfPath,
  receivedFieldTitle,
  typeOfField,
} from "./received";
import { readRecordKey } from "./record-key";

const SAMPLE_RECORD_ID = "1001";

/** Tests are saved with the journey, where an erasure would not reach them, so no text of a customer's is copied. */
function sampleValue(path: string, field: ReceivedField | undefined): Value {
  if (field?.kind === "boolean") return true;
  if (field && typeOfField(field) === "date") return "2030-01-15T09:00:00Z";
  if (field?.kind === "number" || (field && isMoney(field))) return isMoney(field) ? 120 : 2;
  if (field?.kind === "list") return [];
  if (/currency/i.test(path)) return /^[a-z]{3}$/i.exec(field?.example ?? "")?.[0] ?? "USD";
  return /url|link|image/i.test(path) ? "https://example.com/" : receivedFieldTitle(path);
}

/** Sets a nested field, unless it already has a value. */
function withDefault(data: ValueMap, [key = "", ...below]: string[], value: Value): ValueMap {
  const present = Object.hasOwn(data, key) ? data[key] : undefined;
  if (below.length === 0) return { ...data, [key]: present ?? value };
  return { ...data, [key]: withDefault(isMap(present) ? present : {}, below, value) };
}

const withDefaults = (data: ValueMap, values: (readonly [string, Value])[]) =>
  values.reduce((all, [path, value]) => withDefault(all, keysOfPath(path), value), data);

const findByPath = (fields: readonly ReceivedField[] | undefined, path: string) =>
  fields?.find((field) => field.path === path);

function sampleOfKept({ path, items, isAmount }: KeptField, field: ReceivedField | undefined): Value {
  if (!items) return isAmount ? 120 : sampleValue(path, field);

  const values = [...items.keys()].map(
    (inner) => [inner, sampleValue(inner, findByPath(field?.items, inner))] as const,
  );
  return [withDefaults({}, values)];
}

type Sample = readonly [path: string, value: Value];

/** Values that make a condition true, as far as it consists of simple tests. */
function samplesOfCondition(term: Term): Sample[] {
  if (typeof term === "boolean") return [];
  if (typeof term === "object")
    return (term.match === "all" ? term.items : term.items.slice(0, 1)).flatMap(samplesOfCondition);

  const [row] = parseCondition(term).items;
  const path = row?.kind === "row" ? dataPathOf(row.field) : undefined;
  if (row?.kind !== "row" || path === undefined) return [];
  const [first = ""] = row.value.split(", ");
  if (row.operator === "is" || row.operator === "in")
    return [[path, isNumber(first) && !row.asText ? Number(first) : first]];
  if (row.operator === "true" || row.operator === "false") return [[path, row.operator === "true"]];
  return row.operator === "greater" || row.operator === "at_least" ? [[path, Number(first) + 120]] : [];
}

const samplesByKind: Partial<Record<string, Value>> = {
  id: SAMPLE_RECORD_ID,
  amount: 120,
  time: "2030-01-15T09:00:00Z",
  time_zone: "UTC",
  email: "owner@example.com",
  link: "https://example.com/",
  boolean: true,
};

/** A list with one item, for an expression that maps over it. */
function sampleOfItems(expression: string): Sample[] {
  const [list] = pathsBelow("signal.data", expression);
  const item = /\.map\((\w+),/.exec(expression)?.[1];
  if (list === undefined || item === undefined) return [];

  const values = pathsBelow(item, expression).map((path): Sample => [
    path,
    /quantity/.test(path) ? 2 : /price|total|amount/.test(path) ? 60 : receivedFieldTitle(path),
  ]);
  return [[list, [withDefaults({}, values)]]];
}

/** Data with which a signal is the event, and has all of its fields. */
function samplesOfEvent(event: BusinessEvent, type: string, meanings: Meanings, received: FieldsBySignal): Sample[] {
  const ofFields = meantFieldsOf([event], meanings).flatMap(({ name, kind }) => {
    const expression = valueForType(event.fields[name] ?? "", type);
    if (kind === "items") return sampleOfItems(expression);

    return pathsBelow("signal.data", expression).map((path): Sample => {
      const general = sampleValue(path, findByPath(received.get(type), path));
      return [path, /currency/i.test(path) ? general : (samplesByKind[kind] ?? general)];
    });
  });
  return [...samplesOfCondition(conditionForType(event.condition, type)), ...ofFields];
}

/** Adds to `data` what the journey reads from a signal of this type. All its signals are about the same record. */
export function withSampleData(
  { journey, value: root }: { journey: Journey; value: Value },
  received: FieldsBySignal,
  type: string,
  data: ValueMap,
  meanings = noMeanings,
): ValueMap {
  const keyPath = readRecordKey(journey, root)?.fields.get(type);
  const kept = readKeptFields(root)
    .filter(({ source, value }) => source.types.includes(type) && value === undefined)
    .map((field) => [field.path, sampleOfKept(field, findByPath(received.get(type), field.path))] as const);
  const key: Sample[] = keyPath && !keyPath.startsWith("(") ? [[keyPath, SAMPLE_RECORD_ID]] : [];

  const ways = journey.stages.flatMap((stage) => stage.ways);
  const rules = [...journey.entry, ...ways, ...journey.exit].map(({ path }) => path);
  const events = eventsOfRules(root, rules, meanings).filter(({ on }) => on.includes(type));
  const meant = events.slice(0, 1).flatMap((event) => samplesOfEvent(event, type, meanings, received));
  return withDefaults(data, [...key, ...meant, ...kept]);
}
