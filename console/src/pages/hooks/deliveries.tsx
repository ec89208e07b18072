// A hook's recent deliveries, and what became of their events.
import { useState } from "react";
import { type Identifier, Link } from "../../routing";
import { ChoiceGroup, type Column, EmptyState, Panel, MutedText, Table, Tag, Time } from "../../components";
import { formatJsonBytes } from "../../api";
import type { Delivery, DeliveryEvent, GetHookResponse, HookCount } from "../../api/integrations/hooks";
import style from "./hooks.module.css";
import { describeOutcome } from "./outcomes";

/** Parses `email=ann@example.org`. */
export function parseCustomer(text: string): Identifier | undefined {
  const cut = text.indexOf("=");
  return cut > 0 ? { name: text.slice(0, cut), value: text.slice(cut + 1) } : undefined;
}

/** The results of an accepted signal. */
const signalResults: Record<string, string> = {
  moved: "moved the customer",
  started: "started a journey",
  recorded: "recorded; no stage change",
  exited: "ended a journey",
  unmatched: "no stage change",
  ended: "the journey had already ended",
  held: "queued until the record is resumed",
  no_match: "matched no journey",
};

export const OutcomeCounts = ({ counts }: { counts: readonly HookCount[] }) => (
  <span className={style.buttons}>
    {counts.map(({ outcome, count }) => {
      const { words, tone } = describeOutcome(outcome);
      return (
        <Tag key={outcome} tone={tone}>
          {`${count} ${words}`}
        </Tag>
      );
    })}
  </span>
);

function EventList({ events }: { events: readonly DeliveryEvent[] }) {
  return (
    <ul className={style.events}>
      {events.map(({ index, message, excerpt }) => (
        <li key={index}>
          <details className={style.body}>
            <summary>
              Event {index + 1}: {message}
            </summary>
            <pre>{excerpt}</pre>
          </details>
        </li>
      ))}
    </ul>
  );
}

function DeliveryOutcome({ delivery: { said, counts, events } }: { delivery: Delivery }) {
  const isBatch = counts.reduce((sum, { count }) => sum + count, 0n) > 1n;
  if (isBatch)
    return (
      <div className={style.outcome}>
        <OutcomeCounts counts={counts} />
        {events.length > 0 && <EventList events={events} />}
      </div>
    );
  const { words, tone } = describeOutcome(counts[0]?.outcome ?? "accepted");
  const note = events[0]?.message;
  const isExplained = ["ignored", "waiting"].includes(counts[0]?.outcome ?? "");
  const detail = tone === "quiet" && !isExplained ? "" : (signalResults[said] ?? said);
  return (
    <div className={style.outcome}>
      <span>
        {tone !== "good" && <Tag tone={tone}>{detail === "" ? words : `${words}:`}</Tag>} {detail}
      </span>
      {note !== undefined && note !== said && <MutedText>{note}</MutedText>}
    </div>
  );
}

export const payloadColumn: Column<Delivery> = {
  key: "body",
  title: "Payload",
  silent: true,
  render: ({ body }) =>
    body.length > 0 && (
      <details className={style.body}>
        <summary className={style.line}>Payload</summary>
        <pre>{formatJsonBytes(body)}</pre>
      </details>
    ),
};

const columns: Column<Delivery>[] = [
  {
    key: "at",
    title: "When",
    render: ({ at }) => (
      <span className={style.line}>
        <Time at={at} />
      </span>
    ),
  },
  {
    key: "status",
    title: "Status",
    render: ({ status }) => (
      <Tag tone={status < 400 ? "good" : "bad"} icon={status < 400 ? "check" : "cross"}>
        {status}
      </Tag>
    ),
  },
  { key: "said", title: "Outcome", render: (delivery) => <DeliveryOutcome delivery={delivery} /> },
  {
    key: "customer",
    title: "Customer",
    render: ({ customer: text }) => {
      const customer = parseCustomer(text);
      return customer && <Link to={{ page: "customer", customer }}>{customer.value}</Link>;
    },
  },
  payloadColumn,
];

const deliveryFilters = [
  ["deliveries", "All"],
  ["failures", "Failures"],
] as const;

export function DeliveriesPanel({ hook }: { hook: GetHookResponse }) {
  const [list, setList] = useState<(typeof deliveryFilters)[number][0]>("deliveries");
  const rows = hook[list];
  return (
    <Panel
      title="Recent deliveries"
      flush
      beside={
        hook.deliveries.length > 0 && (
          <ChoiceGroup label="Show" value={list} options={deliveryFilters} choose={setList} />
        )
      }
    >
      {rows.length > 0 ? (
        <Table
          caption="Recent deliveries"
          columns={columns}
          rows={rows}
          keyOf={({ at, customer, status }) => `${at} ${customer} ${status}`}
        />
      ) : list === "failures" ? (
        <EmptyState title="No failures">The last 32 deliveries with a rejected event appear here.</EmptyState>
      ) : (
        <EmptyState title="No deliveries yet">The last 32 deliveries appear here with their outcome.</EmptyState>
      )}
    </Panel>
  );
}
