// Data for the signals of a test, so that the journey finds its key and the fields that its steps use.
import { type Journey, type Value, type ValueMap, isMap } from "../../../document";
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

/** Adds to `data` what the journey reads from a signal of this type. All its signals are about the same record. */
export function withSampleData(
  { journey, value: root }: { journey: Journey; value: Value },
  received: FieldsBySignal,
  type: string,
  data: ValueMap,
): ValueMap {
  const keyPath = readRecordKey(journey, root)?.fields.get(type);
  const kept = readKeptFields(root)
    .filter(({ source }) => source.types.includes(type))
    .map((field) => [field.path, sampleOfKept(field, findByPath(received.get(type), field.path))] as const);
  return withDefaults(data, keyPath ? [[keyPath, SAMPLE_RECORD_ID], ...kept] : kept);
}
