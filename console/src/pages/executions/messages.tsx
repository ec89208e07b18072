// A customer's messages, one line each.
import { type Identifier, Link, useRoute } from "../../routing";
import { type MessageRecord, useMessages } from "../../api/messaging/messages";
import { type Column, Panel, MutedText, ReadResult, usePager } from "../../components";
import { MessageTable } from "../../components/message-table";
import { useTitleLookup } from "../../api/journeys/titles";
import { broadcastOfJourney, humaniseId } from "../../format/states";

function MessageCell({ message }: { message: MessageRecord }) {
  const { subject, template, templateRevision, channel, address, language, journey, execution } = message;
  const broadcast = broadcastOfJourney(journey);
  const titles = useTitleLookup(useRoute().workspace);
  const fallback = broadcast === undefined ? humaniseId(template || channel) : titles.broadcast(broadcast);
  const details = [
    address && `to ${address}`,
    ["staff", "required"].includes(message.class) && message.class,
    language,
  ];
  return (
    <div title={templateRevision > 0n ? `Template ${template}, revision ${templateRevision}` : undefined}>
      <div>{subject || fallback}</div>
      <small>
        <Link to={broadcast ? { page: "broadcasts", name: broadcast } : { page: "execution", id: execution }}>
          {titles.journey(journey)}
        </Link>{" "}
        <MutedText>{details.filter(Boolean).join(" · ")}</MutedText>
      </small>
    </div>
  );
}

const columns: Column<MessageRecord>[] = [
  { key: "message", title: "Message", render: (message) => <MessageCell message={message} /> },
];

export function MessagesPanel({ workspace, customer: { name, value } }: { workspace: string; customer: Identifier }) {
  const pager = usePager(`${name}=${value}`);
  const read = useMessages({ workspace, customer: { name, value } }, pager.token, 5, 10_000);
  const { data, error } = read;
  if (!error && !data?.items.length) return null;
  return (
    <Panel title="Messages" flush>
      <ReadResult read={read}>
        {(page) => <MessageTable page={page} pager={pager} caption="Messages" columns={columns} />}
      </ReadResult>
    </Panel>
  );
}
