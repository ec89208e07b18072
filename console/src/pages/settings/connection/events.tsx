// The events to subscribe to, which of them have arrived, and who the first was about.
import { Customers, parseIdentifier, useRead } from "../../../api";
import { customerName } from "../../../api/customers/customer-name";
import {
  type Checklist,
  type ChecklistArrival,
  type ChecklistEvent,
  isForReplies,
} from "../../../api/integrations/integrations";
import { type Column, CopyableCommand, MutedText, Notice, Panel, Table, Tag, Time } from "../../../components";
import { Link } from "../../../routing";
import style from "./connection.module.css";

const nameColumn: Column<ChecklistEvent> = { key: "name", title: "Event", main: true, render: ({ name }) => name };

const purposeColumn: Column<ChecklistEvent> = { key: "purpose", title: "Purpose", render: ({ purpose }) => purpose };

const statusColumn: Column<ChecklistEvent> = {
  key: "status",
  title: "Status",
  render: ({ lastSeen }) =>
    lastSeen === undefined ? (
      <MutedText>Not received yet</MutedText>
    ) : (
      <Tag tone="good" icon="check">
        Received <Time at={lastSeen} />
      </Tag>
    ),
};

function Arrival({ workspace, arrival }: { workspace: string; arrival: ChecklistArrival }) {
  const customer = parseIdentifier(arrival.customer);
  const known = useRead(Customers.method.get, { workspace, customer }, { every: 30_000 }).data;
  const address = known?.identifiers.find(({ name }) => name === "email")?.value;
  const label = (known && customerName(known.attributes)) || address || customer.value;
  return (
    <Notice tone="good">
      The {arrival.first ? "first" : "latest"} event was about <Link to={{ page: "customer", customer }}>{label}</Link>.
    </Notice>
  );
}

export function EventsPanel({ workspace, name, checklist }: { workspace: string; name: string; checklist: Checklist }) {
  const { title, events, arrival, refusal, writeKey, subscribes } = checklist;
  const isWaiting = !arrival && !refusal && events.every(({ lastSeen }) => lastSeen === undefined);
  const hasToSubscribe = events.length > 0 && !writeKey && !subscribes && !isForReplies(checklist);
  return (
    <Panel
      title={hasToSubscribe ? `Events to subscribe to in ${title}` : "Events"}
      beside={<Link to={{ page: "hooks", at: name }}>Recent deliveries</Link>}
    >
      <div className={style.stack}>
        {refusal !== "" && <Notice tone="bad">{refusal}</Notice>}
        {arrival && <Arrival workspace={workspace} arrival={arrival} />}
        {isWaiting && <MutedText>Waiting for the first event. It will appear here within seconds.</MutedText>}
        {events.length > 0 && (
          <Table
            caption="Events"
            columns={writeKey ? [nameColumn, statusColumn] : [nameColumn, purposeColumn, statusColumn]}
            rows={events}
            keyOf={({ type }) => type}
          />
        )}
        {events
          .filter(({ body }) => body !== "")
          .map((event) => (
            <details key={event.type} open={event.lastSeen === undefined}>
              <summary>Body to paste for “{event.name}”</summary>
              <CopyableCommand what={`the body for ${event.name}`}>{event.body}</CopyableCommand>
            </details>
          ))}
      </div>
    </Panel>
  );
}
