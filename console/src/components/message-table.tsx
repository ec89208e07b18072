// A page of message records, with what happened to each.
import type { Identifier } from "../routing";
import { describeSkipReason } from "../format/skip-reasons";
import { humaniseId } from "../format/states";
import { type Column, EmptyState, Pager, MutedText, Table, Tag, Time, type usePager } from ".";
import type { Tone } from "./text";

const tonesByStatus: Record<string, Tone> = { Waiting: "held", Sent: "good", Failed: "bad", Bounced: "bad" };
const recipientReactions = ["opened", "clicked", "replied", "complained", "unsubscribed"] as const;

interface Message extends Partial<Record<`${"sent" | (typeof recipientReactions)[number]}At`, bigint>> {
  id: string;
  execution: string;
  customer?: Identifier;
  result: string;
  reason: string;
  untracked?: boolean;
  replySubject?: string;
  createdAt: bigint;
}

const describeDetail = ({ reason, replySubject, untracked }: Message) =>
  describeSkipReason(reason) || (replySubject && `“${replySubject}”`) || (untracked && "Not tracked");

const MessageResult = ({ message }: { message: Message }) => (
  <span>
    <Tag tone={tonesByStatus[message.result] ?? "quiet"}>{message.result}</Tag>{" "}
    {humaniseId(recipientReactions.filter((name) => message[`${name}At`] !== undefined).join(", "))}{" "}
    <MutedText>{describeDetail(message)}</MutedText>
  </span>
);

const commonColumns: Column<Message>[] = [
  { key: "result", title: "Result", render: (message) => <MessageResult message={message} /> },
  { key: "time", title: "Time", render: (message) => <Time at={message.sentAt ?? message.createdAt} /> },
];

const messageKey = ({ id, execution, customer }: Message) => id || execution || `${customer?.name}=${customer?.value}`;

interface Props<T> {
  page: { items: T[]; from: string; next: string };
  pager: ReturnType<typeof usePager>;
  caption: string;
  /** The columns before the result and the time. */
  columns: Column<NoInfer<T>>[];
}

export function MessageTable<T extends Message>({ page: { items, from, next }, pager, caption, columns }: Props<T>) {
  if (items.length === 0 && from === "" && next === "")
    return <EmptyState title="No matches">No message has this result.</EmptyState>;
  return (
    <>
      <Table<T> caption={caption} columns={[...columns, ...commonColumns]} rows={items} keyOf={messageKey} />
      <Pager pager={pager} next={next} loading={from !== pager.token} />
    </>
  );
}
