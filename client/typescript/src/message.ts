// Transactional messages: the request that sends one, its receipt and its record.

import { randomUUID } from "node:crypto";
import { parseTime } from "./models.js";
import { toIdentifiers, toJson, toText, wellFormed } from "./signal.js";
import type { Customer } from "./signal.js";
import type * as wire from "./wire.js";

/** Everything about a message except its template. */
export interface MessageFields {
  /** One identifier of the customer whose record shows the message. */
  customer: Customer;
  /** The recipient. The default is the customer's identifier, if that is an `email`. */
  to?: string | undefined;
  /** The values that the template reads under `vars`. */
  data?: object | undefined;
  /** Like `data`, for values such as reset links. The server decrypts them only to render the body. */
  privateData?: object | undefined;
  /** How long the email may wait for the relay. With private data, the default is an hour. */
  expiresInMs?: number | undefined;
  /** The URL of each file to attach, by its name. */
  attachments?: Readonly<Record<string, string>> | undefined;
  /** Requests with the same customer and ID create one message. The default is a random ID. */
  id?: string | number | bigint | undefined;
}

/** Confirms that the server has accepted a message. */
export interface MessageReceipt {
  /** The ID with which to read the message's record. */
  messageId: string;
  /** The message had already been accepted, perhaps by a retry, so nothing more is sent. */
  duplicate: boolean;
  /** The request is a duplicate, but its content differs from the original. */
  contentDiffers: boolean;
}

export type MessageStatus = "waiting" | "skipped" | "sent" | "failed" | "bounced";

/** The record of a message, which contains neither its body nor its data. */
export interface Message {
  messageId: string;
  customer: Record<string, string>;
  template: string;
  address: string;
  subject: string;
  status: MessageStatus;
  /** Why the message was skipped, failed or bounced. */
  reason: string | undefined;
  createdAt: Date;
  /** When the relay accepted the message. */
  sentAt: Date | undefined;
  /** The record as the JSON API returned it. */
  raw: Record<string, unknown>;
}

export function encodeMessage(workspace: string, template: string, fields: MessageFields) {
  const { to, data, privateData, expiresInMs, attachments = {} } = fields;
  const [customer, ...others] = toIdentifiers(fields.customer);
  if (others.length > 0) {
    throw new TypeError("a message's customer has one identifier; pass the recipient's address as `to`");
  }
  if (expiresInMs !== undefined && !(expiresInMs > 0)) throw new RangeError("expiresInMs must be positive");

  const id = toText(fields.id ?? randomUUID(), "id");
  // Only the content is repaired, as in a signal.
  const keys = toJson({ workspace, id, customer, to, template });
  const content = toJson({
    data,
    private_data: privateData,
    expires_in_seconds: expiresInMs && Math.ceil(expiresInMs / 1000),
    attachments: Object.entries(attachments).map(([name, url]) => ({ name, url })),
  });
  return { id, json: `${keys.slice(0, -1)},${wellFormed(content).slice(1)}` };
}

export function toMessageReceipt(response: wire.SendMessageResponse): MessageReceipt {
  return { messageId: response.message_id, duplicate: response.duplicate, contentDiffers: response.content_differs };
}

export function toMessage(record: wire.MessageRecord): Message {
  return {
    messageId: record.execution,
    customer: { [record.customer.name]: record.customer.value },
    template: record.template,
    address: record.address,
    subject: record.subject,
    status: record.status.replace("MESSAGE_STATUS_", "").toLowerCase() as MessageStatus,
    reason: record.reason || undefined,
    createdAt: parseTime(record.created_at),
    sentAt: record.sent_at === undefined ? undefined : parseTime(record.sent_at),
    raw: { ...record },
  };
}
