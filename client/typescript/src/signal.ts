// Signals, and the conversion of JavaScript values to JSON.

import { randomUUID } from "node:crypto";
import type { Identifier } from "./wire.js";

/** A customer's identifiers by name. The first is the customer key; any other is left out if it is null, undefined or blank. */
export type Customer = Readonly<Record<string, string | number | bigint | null | undefined>>;

/** States that a signal's customer belongs to an account, or has left it. */
export interface MemberOf {
  accountId: string | number | bigint;
  /** Without one, a member keeps the role that they have. */
  role?: string | undefined;
  left?: boolean | undefined;
}

/** Any signal type, with any data. To check both, give the client your own map from each type to its data. */
export type AnySignals = Record<string, object>;

/** Everything about a signal except its type. `data` is required if it has a required field. */
export type SignalFields<Data = object> = {
  customer: Customer;
  /** Values to merge into the customer's record. */
  attributes?: object | undefined;
  /** Whether `$add` and `$remove` in an attribute change a list, such as the customer's tags. */
  editLists?: boolean | undefined;
  /** The accounts that the customer belongs to or has left. Those that are not named stay as they are. */
  memberOf?: readonly MemberOf[] | undefined;
  /** A signal with the same source and ID takes effect only once. The default is a random ID. */
  id?: string | number | bigint | undefined;
  /** When the event happened. The default is when it arrives. */
  time?: Date | undefined;
  /** The default is the client's source. */
  source?: string | undefined;
  traceparent?: string | undefined;
} & ({} extends Data ? { data?: Data | undefined } : { data: Data });

/** A business event. */
export type Signal<Signals = AnySignals> = {
  [Type in keyof Signals & string]: { type: Type } & SignalFields<Signals[Type]>;
}[keyof Signals & string];

export interface EncodedSignal {
  id: string;
  json: string;
  /** Signals that share a lane may belong to one customer, and must keep their order. */
  lanes: string[];
}

export function encodeSignal(signal: Signal, defaultSource: string | undefined): EncodedSignal {
  const { type, time, data, attributes, traceparent } = signal;
  const editLists = signal.editLists || undefined;
  const memberOf = signal.memberOf?.length ? signal.memberOf.map(encodeMembership) : undefined;
  const source = signal.source || defaultSource;
  if (!source) throw new TypeError("a signal needs a source; pass one to the client or to the signal");
  if (time !== undefined && !(time instanceof Date)) throw new TypeError(`time must be a Date, not ${typeof time}`);
  const id = toText(signal.id ?? randomUUID(), "id");
  const identifiers = toIdentifiers(signal.customer);
  // This folds at least as much as the server does, so two spellings of one identifier always share a lane.
  const lanes = identifiers.map(({ name, value }) =>
    `${name}:${value.replace(/\p{White_Space}/gu, "").toLowerCase()}`.normalize("NFC"),
  );
  // Only the content is repaired, because replacing a character could make two IDs or identifiers equal.
  const keys = toJson({ id, source, identifiers, memberOf });
  const content = wellFormed(toJson({ type: type ?? null, time, data, attributes, editLists, traceparent }));
  return { id, lanes, json: `${keys.slice(0, -1)},${content.slice(1)}` };
}

function encodeMembership({ accountId, role, left }: MemberOf) {
  return { account_id: toText(accountId, "accountId"), role, left };
}

export function toIdentifiers(customer: Customer): Identifier[] {
  const given = Object.entries(customer).filter(([, value], i) => i === 0 || (value !== undefined && value !== null));
  if (given.length === 0) throw new TypeError('customer needs an identifier, such as { email: "ada@example.com" }');
  return given
    .map(([name, value]) => ({ name, value: toText(value, `customer.${name}`) }))
    .filter(({ value }, i) => i === 0 || value.trim());
}

export function toText(value: unknown, what: string): string {
  if (typeof value === "string" || typeof value === "bigint" || Number.isSafeInteger(value)) return String(value);
  throw new TypeError(`${what} must be a string or a safe integer, not ${value === null ? "null" : typeof value}`);
}

/** Like `JSON.stringify`, but writes a BigInt exactly, and refuses the values that it would silently turn into `null` or `{}`. */
export function toJson(json: unknown): string {
  return JSON.stringify(json, function (this: Record<string, unknown>, key, value: unknown) {
    const original = this[key];
    const number = original instanceof Date ? original.getTime() : value;
    if ((typeof number === "number" && !Number.isFinite(number)) || value instanceof Map || value instanceof Set) {
      throw new TypeError(`cannot convert ${key} to JSON: ${String(original)}`);
    }
    if (typeof value !== "bigint") return value;
    // The server's integers have 64 bits, so a larger one keeps its digits as a string.
    return BigInt.asIntN(64, value) === value ? JSON.rawJSON(String(value)) : String(value);
  });
}

/** Replaces unpaired surrogates, such as half an emoji, in the result of `toJson`. It escapes no other surrogates. */
export function wellFormed(json: string): string {
  return json.replace(/(\\\\)|\\ud[89a-f]../g, (_, backslash?: string) => backslash ?? "\uFFFD");
}
