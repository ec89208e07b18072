// "Once per order": reads and writes the `instance_key` that tells, for each of a journey's signals, which record it is about.
import { type Journey, type Value, parseJourney, textOf, toStringList, valueAt } from "../../../document";
import { listTriggerSignals } from "../../../document/model";
import { groupBy } from "../../../document/group-by";
import type { ValidationFinding } from "../checks";
import { type Edit, combineEdits, planJourneyEdit, setOrRemove } from "../edits";
import { readVariables } from "../variable-signals";
import { listFactSignals } from "./fact-signals";
import { type FieldsBySignal, STEPS_PATTERN, joinPath } from "./received";
import { type RecordId, findSameRecord, listRecordIds } from "./record-ids";
import { entrySignals } from "./sources";

/** For each signal type, the path of its field, or null if it concerns all of a customer's records. */
export type RecordFields = ReadonlyMap<string, string | null>;

export interface RecordKey {
  /** A type that is missing has yet to be answered. */
  fields: RecordFields;
  /** The key is one field for all types, as people write it by hand. */
  isUniform: boolean;
}

const KEY_PATH = ["instance_key"];

/** Sojourn's own signals find their execution without a key. */
const needsKey = (type: string) => !type.startsWith("email.") && type !== "action.failed";

/** The signal types that the journey names, starting with its triggers. */
function listNamedSignals(journey: Journey, root: Value): string[] {
  const goal = valueAt(root, ["goal", "same_instance"]) === true ? toStringList(valueAt(root, ["goal", "on"])) : [];
  const updating = readVariables(root).flatMap(({ on }) => on);
  const entries = entrySignals(journey);
  const others = [...listTriggerSignals(journey), ...updating, ...goal].filter(needsKey);
  return [...new Set([...entries, ...others])];
}

/** Other types get no key, because their `id` would be mistaken for the record's. */
function printRecordKey(fields: RecordFields): string {
  const clauses = [...groupBy(fields, ([, path]) => path)].map(([path, entries]) => {
    const types = entries.map(([type]) => JSON.stringify(type)).join(", ");
    const test = entries.length > 1 ? `signal.type in [${types}]` : `signal.type == ${types}`;
    return `${test} ? ${path === null ? "null" : joinPath("signal.data", path)} : `;
  });
  return `${clauses.join("")}null`;
}

const FIELD_PATTERN = String.raw`signal\.data(${STEPS_PATTERN}+)`;
const CLAUSE_PATTERN = new RegExp(
  String.raw`signal\.type (?:== ("[^"\\]+")|in (\["[^"\\]+"(?:, "[^"\\]+")*\])) \? (?:null|${FIELD_PATTERN}) : `,
  "g",
);

/** Undefined if the journey has no key, or an expression of its own. */
export function readRecordKey(journey: Journey, root: Value): RecordKey | undefined {
  const source = textOf(valueAt(root, KEY_PATH)).trim();
  const uniform = new RegExp(`^${FIELD_PATTERN}$`).exec(source)?.[1]?.replace(/^\./, "");
  if (uniform !== undefined)
    return { fields: new Map(listNamedSignals(journey, root).map((type) => [type, uniform])), isUniform: true };

  const entries = [...source.matchAll(CLAUSE_PATTERN)].flatMap(([, one, several, steps]) => {
    const types = JSON.parse(several ?? `[${one}]`) as string[];
    return types.map((type) => [type, steps?.replace(/^\./, "") ?? null] as const);
  });
  const fields = new Map(entries);
  return printRecordKey(fields) === source ? { fields, isUniform: false } : undefined;
}

/** The signal types that need a field. Without one, an update to one order would set the facts of every order's run. */
export function listKeyedSignals(journey: Journey, root: Value, received: FieldsBySignal): string[] {
  const named = listNamedSignals(journey, root);
  if (readRecordKey(journey, root)?.isUniform) return named;

  return [...new Set([...named, ...listFactSignals(root, [...received.keys()]).filter(needsKey)])];
}

/** The fields of the key that are known to identify a record, starting with the triggers'. */
function listKnownIds(journey: Journey, fields: RecordFields, received: FieldsBySignal): RecordId[] {
  return [...new Set([...entrySignals(journey), ...fields.keys()])].flatMap(
    (type) => listRecordIds(type, received).find(({ field }) => field.path === fields.get(type)) ?? [],
  );
}

/** What the key counts, such as "order". */
export const recordName = (journey: Journey, { fields }: RecordKey, received: FieldsBySignal) =>
  listKnownIds(journey, fields, received)[0]?.record ?? "record";

function guessField(journey: Journey, fields: RecordFields, type: string, received: FieldsBySignal) {
  return listKnownIds(journey, fields, received).flatMap((known) => findSameRecord(known, type, received) ?? [])[0];
}

function withGuesses(journey: Journey, types: string[], fields: RecordFields, received: FieldsBySignal): RecordFields {
  const guesses = types
    .filter((type) => !fields.has(type))
    .flatMap((type) => {
      const path = guessField(journey, fields, type, received);
      return path === undefined ? [] : [[type, path] as const];
    });
  return new Map([...fields, ...guesses]);
}

const writeRecordKey = (journey: Journey, root: Value, fields: RecordFields, received: FieldsBySignal): Edit =>
  setOrRemove(
    KEY_PATH,
    printRecordKey(withGuesses(journey, listKeyedSignals(journey, root, received), fields, received)),
  );

/** Runs the journey once for each value of a field of its trigger. Without a field, the builder asks for one. */
export const runOncePerRecord = (path: string | undefined, received: FieldsBySignal): Edit =>
  planJourneyEdit((journey, root) => {
    const [trigger] = entrySignals(journey);
    const fields = new Map(trigger === undefined || path === undefined ? [] : [[trigger, path]]);
    return combineEdits(writeRecordKey(journey, root, fields, received), setOrRemove(["reentry"], { mode: "never" }));
  });

export const runOncePerCustomer = (mayReturn: boolean): Edit =>
  planJourneyEdit((_, root) => {
    const keepsReentry = mayReturn && (valueAt(root, ["reentry", "mode"]) ?? "after_exit") === "after_exit";
    const reentry = keepsReentry ? [] : [setOrRemove(["reentry"], mayReturn ? undefined : { mode: "never" })];
    return combineEdits(setOrRemove(KEY_PATH, undefined), ...reentry);
  });

/** Answers which field of one signal type identifies the record. */
export const setRecordField = (type: string, path: string | null, received: FieldsBySignal): Edit =>
  planJourneyEdit((journey, root) => {
    const key = readRecordKey(journey, root);
    if (!key) return undefined;

    // A uniform key has no value for a signal that lacks its field, which is not an answer for that signal.
    const lacksField = ([other, own]: [string, string | null]) =>
      key.isUniform && received.get(other)?.some((field) => field.path === own) === false;
    const answered = [...key.fields].filter((entry) => !lacksField(entry));
    return writeRecordKey(journey, root, new Map(answered).set(type, path), received);
  });

/**
 * Wraps any edit, so that the key covers the signals that it adds. A published journey's key also keeps those that it
 * removes, because customers can only be migrated between versions with the same key.
 */
export const withRecordKeyUpdated =
  (edit: Edit, received: FieldsBySignal, isPublished: boolean): Edit =>
  (text) => {
    const gesture = edit(text);
    const before = parseJourney(text);
    if (gesture.changes.length === 0 || !("journey" in before) || !text.includes("instance_key")) return gesture;

    const updateKey = planJourneyEdit((journey, root) => {
      const key = readRecordKey(journey, root);
      const types = listKeyedSignals(journey, root, received);
      const isUnchanged = types.join() === listKeyedSignals(before.journey, before.value, received).join();
      if (!key || key.isUniform || isUnchanged) return undefined;

      const fields = withGuesses(journey, types, key.fields, received);
      const needed = [...fields].filter(([type]) => isPublished || types.includes(type));
      return setOrRemove(KEY_PATH, printRecordKey(new Map(needed)));
    });
    return combineEdits(() => gesture, updateKey)(text);
  };

export function checkRecordKey(journey: Journey, root: Value, received: FieldsBySignal): ValidationFinding[] {
  const key = readRecordKey(journey, root);
  if (!key) return [];

  const record = recordName(journey, key, received);
  return listKeyedSignals(journey, root, received).flatMap((type): ValidationFinding[] => {
    const path = [...KEY_PATH, type];
    const chosen = key.fields.get(type);
    // A trigger without a key would start nothing.
    if (chosen === undefined || (chosen === null && entrySignals(journey).includes(type))) {
      const message = `Choose the field of \`${type}\` that identifies the ${record}.`;
      return [{ path, message, warning: false, blank: false }];
    }
    if (!key.isUniform || !received.get(type)?.length) return [];

    const others = new Map([...key.fields].filter(([other]) => other !== type));
    const better = entrySignals(journey).includes(type) ? undefined : guessField(journey, others, type, received);
    if (better === undefined || better === chosen) return [];
    const message = `In \`${type}\`, the ${record} seems to be \`${better}\`, not \`${chosen}\`.`;
    return [{ path, message, warning: true, blank: false }];
  });
}
