// "Once per order": reads and writes the `instance_key` that tells, for each of a journey's signals, which record it is about.
import { type Journey, type Value, parseJourney, textOf, toStringList, valueAt } from "../../../document";
import { listTriggerSignals } from "../../../document/model";
import { dataPathOf } from "../../../document/field-paths";
import { parseTypeTest, printTypeTest, splitChoice, unwrap } from "../../../document/wording/logic";
import { keyFieldOf, noMeanings } from "../../../document/wording/vocabulary";
import type { ValidationFinding } from "../checks";
import { type Edit, combineEdits, planJourneyEdit, setOrRemove } from "../edits";
import { readVariables } from "../variable-signals";
import { listFactSignals } from "./fact-signals";
import { type SignalKnowledge, meantRecordField, toRecordField } from "./meant-fields";
import { joinPath } from "./received";
import { type RecordId, findSameRecord, listRecordIds } from "./record-ids";
import { entrySignals } from "./sources";

/**
 * For each signal type, the path of its field, or an expression in parentheses. It is null if the type concerns all of a
 * customer's records.
 */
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
  const clauses = [...Map.groupBy(fields, ([, path]) => path)].map(([path, entries]) => {
    const value = path === null ? "null" : path.startsWith("(") ? path : joinPath("signal.data", path);
    return `${printTypeTest(entries.map(([type]) => type))} ? ${value} : `;
  });
  return `${clauses.join("")}null`;
}

/** Undefined for anything but tests of the signal's type that end in `null`. */
function parseRecordKey(source: string): RecordFields | undefined {
  if (unwrap(source) === "null") return new Map();

  const choice = splitChoice(unwrap(source));
  const test = choice && parseTypeTest(unwrap(choice.test));
  const later = choice && parseRecordKey(choice.other);
  if (!choice || !test || test.negated || !later) return undefined;

  const field = choice.chosen === "null" ? null : toRecordField(unwrap(choice.chosen));
  const others = [...later].filter(([type]) => !test.types.includes(type));
  return new Map([...test.types.map((type) => [type, field] as const), ...others]);
}

/** Undefined if the journey has no key, or an expression of its own. */
export function readRecordKey(journey: Journey, root: Value): RecordKey | undefined {
  const source = textOf(valueAt(root, KEY_PATH)).trim();
  const uniform = dataPathOf(source);
  if (uniform !== undefined)
    return { fields: new Map(listNamedSignals(journey, root).map((type) => [type, uniform])), isUniform: true };

  const fields = parseRecordKey(source);
  return fields && { fields, isUniform: false };
}

/** The signal types that need a field. Without one, an update to one order would set the facts of every order's run. */
export function listKeyedSignals(journey: Journey, root: Value, known: SignalKnowledge): string[] {
  const named = listNamedSignals(journey, root);
  if (readRecordKey(journey, root)?.isUniform) return named;

  return [...new Set([...named, ...listFactSignals(root, [...known.received.keys()]).filter(needsKey)])];
}

/** The fields of the key that are known to identify a record, starting with the triggers'. */
function listKnownIds(journey: Journey, fields: RecordFields, known: SignalKnowledge): RecordId[] {
  return [...new Set([...entrySignals(journey), ...fields.keys()])].flatMap(
    (type) => listRecordIds(type, known.received).find(({ field }) => field.path === fields.get(type)) ?? [],
  );
}

/** The record that a type is about by its meaning, such as "order", and the field that identifies it. */
export function meantRecordOf(type: string, { meanings = noMeanings }: SignalKnowledge) {
  const [record] = meanings.events.flatMap(
    (event) => (event.on.includes(type) && keyFieldOf(meanings, event)?.name) || [],
  );
  const field = record === undefined ? undefined : meantRecordField(type, record, meanings);
  return record === undefined || field === undefined ? undefined : { record, field };
}

/** What the key counts, if one of its fields is the key of a meaning. */
function meantRecordName(journey: Journey, fields: RecordFields, known: SignalKnowledge): string | undefined {
  return [...new Set([...entrySignals(journey), ...fields.keys()])].flatMap((type) => {
    const meant = meantRecordOf(type, known);
    return meant && meant.field === fields.get(type) ? meant.record : [];
  })[0];
}

/** What the key counts, such as "order". */
export const recordName = (journey: Journey, { fields }: RecordKey, known: SignalKnowledge) =>
  meantRecordName(journey, fields, known) ?? listKnownIds(journey, fields, known)[0]?.record ?? "record";

const sourcesOf = (type: string, { meanings = noMeanings }: SignalKnowledge) =>
  meanings.events.filter(({ on }) => on.includes(type)).map(({ source }) => source);

/** The field of `type` that names the key's record by its meaning. Another application has its own IDs, so it has none. */
export function meantKeyField(journey: Journey, fields: RecordFields, type: string, known: SignalKnowledge) {
  const record = meantRecordName(journey, fields, known);
  const keyedSources = [...fields].flatMap(([other, field]) => (field === null ? [] : sourcesOf(other, known)));
  const isRelated =
    entrySignals(journey).includes(type) || sourcesOf(type, known).some((source) => keyedSources.includes(source));
  return record !== undefined && isRelated ? meantRecordField(type, record, known.meanings) : undefined;
}

/** Names and examples are consulted only where no meaning answers. */
function guessField(journey: Journey, fields: RecordFields, type: string, known: SignalKnowledge) {
  if (meantRecordName(journey, fields, known) !== undefined && sourcesOf(type, known).length > 0)
    return meantKeyField(journey, fields, type, known);

  return listKnownIds(journey, fields, known).flatMap((id) => findSameRecord(id, type, known.received) ?? [])[0];
}

function withGuesses(journey: Journey, types: string[], fields: RecordFields, known: SignalKnowledge): RecordFields {
  const guesses = types
    .filter((type) => !fields.has(type))
    .flatMap((type) => {
      const path = guessField(journey, fields, type, known);
      return path === undefined ? [] : [[type, path] as const];
    });
  return new Map([...fields, ...guesses]);
}

const writeRecordKey = (journey: Journey, root: Value, fields: RecordFields, known: SignalKnowledge): Edit =>
  setOrRemove(KEY_PATH, printRecordKey(withGuesses(journey, listKeyedSignals(journey, root, known), fields, known)));

/** Runs the journey once for each value of a field of its trigger. Without a field, the builder asks for one. */
export const runOncePerRecord = (path: string | undefined, known: SignalKnowledge): Edit =>
  planJourneyEdit((journey, root) => {
    const [trigger] = entrySignals(journey);
    const fields = new Map(trigger === undefined || path === undefined ? [] : [[trigger, path]]);
    return combineEdits(writeRecordKey(journey, root, fields, known), setOrRemove(["reentry"], { mode: "never" }));
  });

export const runOncePerCustomer = (reentry: Value | undefined): Edit =>
  combineEdits(setOrRemove(KEY_PATH, undefined), setOrRemove(["reentry"], reentry));

/** Answers which field of one signal type identifies the record. */
export const setRecordField = (type: string, path: string | null, known: SignalKnowledge): Edit =>
  planJourneyEdit((journey, root) => {
    const key = readRecordKey(journey, root);
    if (!key) return undefined;

    // A uniform key has no value for a signal that lacks its field, which is not an answer for that signal.
    const lacksField = ([other, own]: [string, string | null]) =>
      key.isUniform && known.received.get(other)?.some((field) => field.path === own) === false;
    const answered = [...key.fields].filter((entry) => !lacksField(entry));
    return writeRecordKey(journey, root, new Map(answered).set(type, path), known);
  });

/**
 * Wraps any edit, so that the key covers the signals that it adds. A published journey's key also keeps those that it
 * removes, because customers can only be migrated between versions with the same key.
 */
export const withRecordKeyUpdated =
  (edit: Edit, known: SignalKnowledge, isPublished: boolean): Edit =>
  (text) => {
    const gesture = edit(text);
    const before = parseJourney(text);
    if (gesture.changes.length === 0 || !("journey" in before) || !text.includes("instance_key")) return gesture;

    const updateKey = planJourneyEdit((journey, root) => {
      const key = readRecordKey(journey, root);
      const types = listKeyedSignals(journey, root, known);
      const isUnchanged = types.join() === listKeyedSignals(before.journey, before.value, known).join();
      if (!key || key.isUniform || isUnchanged) return undefined;

      const fields = withGuesses(journey, types, key.fields, known);
      const needed = [...fields].filter(([type]) => isPublished || types.includes(type));
      const updated = printRecordKey(new Map(needed));
      // The key may be spelt differently, as a ready journey's is.
      return updated === printRecordKey(key.fields) ? undefined : setOrRemove(KEY_PATH, updated);
    });
    return combineEdits(() => gesture, updateKey)(text);
  };

export function checkRecordKey(journey: Journey, root: Value, known: SignalKnowledge): ValidationFinding[] {
  const key = readRecordKey(journey, root);
  if (!key) return [];

  const record = recordName(journey, key, known);
  return listKeyedSignals(journey, root, known).flatMap((type): ValidationFinding[] => {
    const path = [...KEY_PATH, type];
    const chosen = key.fields.get(type);
    // A trigger without a key would start nothing.
    if (chosen === undefined || (chosen === null && entrySignals(journey).includes(type))) {
      const message = `Choose the field of \`${type}\` that identifies the ${record}.`;
      return [{ path, message, warning: false, blank: false }];
    }
    if (!key.isUniform || !known.received.get(type)?.length) return [];

    const others = new Map([...key.fields].filter(([other]) => other !== type));
    const better = entrySignals(journey).includes(type) ? undefined : guessField(journey, others, type, known);
    if (better === undefined || better === chosen) return [];
    const message = `In \`${type}\`, the ${record} seems to be \`${better}\`, not \`${chosen}\`.`;
    return [{ path, message, warning: true, blank: false }];
  });
}
