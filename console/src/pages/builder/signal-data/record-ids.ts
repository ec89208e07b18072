// Recognises the fields that identify an order, an invoice or another record, across signals that name them differently.
import { type FieldsBySignal, type ReceivedField, depthOf, keysOfPath, wordsOf } from "./received";

export interface RecordId {
  type: string;
  field: ReceivedField;
  /** Such as "order". */
  record: string;
  /** "id" or "number", for example. An order's ID never equals its number. */
  scheme: string;
  /** Only the signal's type says what the field identifies, as with a bare `id`. */
  isImplied: boolean;
}

const schemes = new Set(["id", "uuid", "number", "no", "token", "uri", "ref", "reference"]);
const usualRecords = new Set(
  "order invoice appointment booking reservation subscription ticket deal cart checkout payment shipment".split(" "),
);
/** These identify the customer or the sender, not something of which a customer has several. */
const otherParties = /\b(?:customer|user|contact|person|anonymous|phone|app|shop|store|location|address|api)\b/;
const wrapperKeys = new Set(["data", "object", "payload", "properties"]);

const singular = (word: string) => word.replace(/ies$/, "y").replace(/(?<!s)s$/, "");

const findUsualRecord = (name: string) =>
  wordsOf(name)
    .map(singular)
    .findLast((word) => usualRecords.has(word));

/**
 * What a type is about: "order" for `shopify.orders.fulfilled` and for `segment.order_completed`. The object counts
 * before the event, so `stripe.invoice.payment_failed` is about an invoice.
 */
function subjectOf(type: string): string {
  const object = type.split(".").slice(0, -1).join(".");
  return findUsualRecord(object) ?? findUsualRecord(type) ?? singular(wordsOf(type).at(-2) ?? "record");
}

function toRecordId(type: string, field: ReceivedField): RecordId | undefined {
  const keys = keysOfPath(field.path).filter((key) => !wrapperKeys.has(key));
  if (keys.length > 2 || !["text", "number", ""].includes(field.kind)) return undefined;

  const words = keys.flatMap(wordsOf);
  const last = words.at(-1) ?? "";
  if (words.length === 1 && usualRecords.has(last))
    return { type, field, record: last, scheme: "id", isImplied: false };
  if (!schemes.has(last)) return undefined;

  const isImplied = words.length === 1;
  const record = isImplied ? subjectOf(type) : words.slice(0, -1).join(" ");
  return otherParties.test(record) ? undefined : { type, field, record, scheme: last, isImplied };
}

/** A type's fields that identify a record, the likeliest first. */
export function listRecordIds(type: string, received: FieldsBySignal): RecordId[] {
  const all = (received.get(type) ?? []).flatMap((field) => toRecordId(type, field) ?? []);
  // Beside `order_id`, the `id` of an order's refund is the refund's own.
  const isClaimed = ({ record, scheme }: RecordId) =>
    all.some((other) => !other.isImplied && other.record === record && other.scheme === scheme);
  const rank = ({ record, scheme, field }: RecordId) =>
    4 * Number(record !== subjectOf(type)) + 2 * Number(scheme !== "id") + Number(depthOf(field) > 1);
  return all.filter((id) => !id.isImplied || !isClaimed(id)).toSorted((a, b) => rank(a) - rank(b));
}

/** "digits" for 1001, and "in_" for in_1Mt. Values of different forms cannot be equal. */
const formOf = (example: string) => (/^\d+$/.test(example) ? "digits" : (/^[a-z]+_|^#/i.exec(example)?.[0] ?? "text"));

/** Whether most of a type's fields are also those of another, as when both carry the whole order. */
function carriesSameRecord(type: string, other: string, received: FieldsBySignal): boolean {
  const paths = new Set(received.get(other)?.map(({ path }) => path));
  const own = received.get(type) ?? [];
  const shared = own.filter(({ path }) => paths.has(path));
  return shared.length > own.length / 2;
}

/** The field of `type` that identifies the same record as `known`, unless there is any doubt. */
export function findSameRecord(known: RecordId, type: string, received: FieldsBySignal): string | undefined {
  const examples = (id: RecordId) => [id.field.example, known.field.example];
  const matches = listRecordIds(type, received)
    .filter(({ record, scheme }) => record === known.record && scheme === known.scheme)
    .filter((id) => examples(id).includes("") || new Set(examples(id).map(formOf)).size === 1)
    .filter(({ isImplied }) => !isImplied || carriesSameRecord(type, known.type, received));
  const values = new Set(matches.map(({ field }) => field.example));
  return values.size === 1 ? matches[0]?.field.path : undefined;
}
