// The first events of a file, and the rows that cannot be imported.
import { type Column, Panel, MutedText, Table } from "../../../components";
import { pluralise, formatNumber } from "../../../format/numbers";
import type { EventLogPreview, EventLogRejection } from "../../../api/signals/event-logs";
import { rewordForConsole } from "../messages";

interface PreviewEvent {
  index: number;
  customer: string;
  activity: string;
  time: string;
}

const eventColumns: Column<PreviewEvent>[] = [
  { key: "customer", title: "Customer", main: true, render: ({ customer }) => customer },
  { key: "activity", title: "Activity", render: ({ activity }) => activity },
  { key: "time", title: "Time", render: ({ time }) => time },
];

/** The month is spelled out, so that a wrong date order is easy to see. */
export function previewTimeFormat({ mapping }: EventLogPreview) {
  const timeZone = mapping?.timeZone || "UTC";
  return new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium", timeZone });
}

export function FirstEvents({ preview }: { preview: EventLogPreview }) {
  const titles = new Map(preview.titles.map(({ type, title }) => [type, title]));
  const times = previewTimeFormat(preview);
  const events = preview.firstEvents.map(({ identifiers, type, time }, index) => ({
    index,
    customer: identifiers[0]?.value ?? "",
    activity: titles.get(type) ?? type,
    time: times.format(Number(time) / 1000),
  }));
  const counts = [
    pluralise(Number(preview.events), "event"),
    pluralise(Number(preview.customers), "customer"),
    pluralise(preview.types.length, "activity", "activities"),
  ];
  return (
    <Panel title="First events" beside={<MutedText>{counts.join(" · ")}</MutedText>} flush>
      <Table caption="First events" columns={eventColumns} rows={events} keyOf={({ index }) => String(index)} />
    </Panel>
  );
}

const SHOWN_REJECTIONS = 5;

const rejectionColumns: Column<EventLogRejection & { index: number }>[] = [
  { key: "line", title: "Line", number: true, render: ({ line }) => formatNumber(line) },
  { key: "reason", title: "Reason", main: true, render: ({ reason }) => rewordForConsole(reason) },
];

export function RejectedRows({ preview }: { preview: EventLogPreview }) {
  const rows = preview.rejections.slice(0, SHOWN_REJECTIONS).map((row, index) => ({ ...row, index }));
  if (rows.length === 0) return null;
  const total = Number(preview.rejected);
  return (
    <Panel
      title={`${pluralise(total, preview.orders ? "order" : "row")} left out`}
      beside={total > rows.length && <MutedText>Showing the first {rows.length}</MutedText>}
      flush
    >
      <Table caption="Rows left out" columns={rejectionColumns} rows={rows} keyOf={({ index }) => String(index)} />
    </Panel>
  );
}
