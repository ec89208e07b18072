// The message records of a customer or a broadcast.
import type { Identifier } from "../../routing";
import { humaniseId } from "../../format/states";
import { call } from "../core/client";
import { Customers } from "../generated/sojourn/v1/customers_pb";
import { type MessageRecord, MessageStatus } from "../generated/sojourn/v1/message_events_pb";
import { collectPages } from "../core/pages";
import { useApiQuery } from "../core/read";

export { type MessageRecord, MessageStatus };

export interface MessageQuery {
  workspace: string;
  customer?: Identifier;
  broadcast?: string;
  only?: MessageStatus;
}

export const listMessages = (query: MessageQuery, most: number, from = "", signal?: AbortSignal, size = most) =>
  collectPages<MessageRecord>(
    most,
    async (pageToken) => {
      const request = { ...query, pageToken, pageSize: Math.min(1_000, size) };
      const page = await call(Customers.method.listMessages, request, signal);
      return { items: page.messages, next: page.nextPageToken };
    },
    from,
  );

export const statusTitle = (status: MessageStatus) =>
  status === MessageStatus.UNSPECIFIED ? "Unknown" : humaniseId(MessageStatus[status].toLowerCase());

/** The page that starts at the token `from`. */
export const useMessages = (query: MessageQuery, from: string, pageSize: number, every: number | false) =>
  useApiQuery(
    ["messages", JSON.stringify(query), from],
    async (signal) => {
      const { items, next: token } = await listMessages(query, pageSize, from, signal);
      // All the remaining pages of a broadcast's recipients may be empty.
      const rest = token && query.broadcast ? await listMessages(query, 1, token, signal, pageSize) : undefined;
      const next = rest?.items.length === 0 ? "" : token;
      return { from, next, items: items.map((one) => Object.assign(one, { result: statusTitle(one.status) })) };
    },
    { every, keep: 2 },
  );

/** A customer's latest sent messages, which complete the lines of their timeline. */
export const useSentMessages = (workspace: string, customer?: Identifier) =>
  useApiQuery(
    ["sent messages", workspace, customer?.name, customer?.value],
    (signal) => listMessages({ workspace, customer, only: MessageStatus.SENT }, 1_000, "", signal),
    { when: customer !== undefined, every: 10_000 },
  ).data?.items;
