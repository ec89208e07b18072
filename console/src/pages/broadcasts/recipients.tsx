// A broadcast's recipients, and what happened to each one's email.
import { useState } from "react";
import { Link } from "../../routing";
import { toApiError } from "../../api";
import {
  listMessages,
  type MessageQuery,
  type MessageRecord,
  MessageStatus,
  statusTitle,
  useMessages,
} from "../../api/messaging/messages";
import { startDownload } from "../../api/customers/start-download";
import { type Column, Panel, SaveTable, ReadResult, usePager } from "../../components";
import { Select } from "../../components/conditions/controls";
import type { Cell } from "../../components/csv";
import { MessageTable } from "../../components/message-table";
import { OperationError } from "../../format/api-error";
import { humaniseId } from "../../format/states";
import { toDate } from "../../format/times";
import style from "./broadcasts.module.css";

const statusFilters = Object.values(MessageStatus)
  .filter((status) => typeof status === "number")
  .map(
    (status) => [String(status), status === MessageStatus.UNSPECIFIED ? "All results" : statusTitle(status)] as const,
  );

const columns: Column<MessageRecord>[] = [
  {
    key: "recipient",
    title: "Recipient",
    main: true,
    render: ({ customer: key, address }) =>
      key && (
        <Link to={{ page: "customer", customer: { name: key.name, value: key.value } }}>{address || key.value}</Link>
      ),
  },
  { key: "subject", title: "Subject", render: ({ subject }) => subject },
];

const timestampedEvents = ["sent", "opened", "clicked", "bounced", "complained", "unsubscribed", "replied"] as const;
const optionalDate = (time: bigint | undefined) => (time === undefined ? undefined : toDate(time));

async function fetchRecipientExportRows(query: MessageQuery): Promise<Cell[][]> {
  await startDownload(query.workspace, "CUSTOMERS");
  const { items } = await listMessages(query, Number.POSITIVE_INFINITY).catch((error: unknown) =>
    Promise.reject(new OperationError(toApiError(error))),
  );
  const rows = items.map((row) => {
    const texts: Cell[] = [row.customer?.value, row.address, statusTitle(row.status), row.reason];
    return texts.concat(timestampedEvents.map((name) => optionalDate(row[`${name}At`])));
  });
  return [
    ["Customer", "Address", "Result", "Reason", ...timestampedEvents.map((name) => `${humaniseId(name)} (UTC)`)],
    ...rows,
  ];
}

export function RecipientsPanel({ workspace, name }: { workspace: string; name: string }) {
  const [only, setOnly] = useState(MessageStatus.UNSPECIFIED);
  const query = { workspace, broadcast: name, only };
  const pager = usePager(JSON.stringify(query));
  // A filter may have to read every recipient's history, so it does not refresh by itself.
  const read = useMessages(query, pager.token, 10, only === MessageStatus.UNSPECIFIED && 5_000);
  return (
    <Panel
      title="Recipients"
      flush
      beside={
        <div className={style.tools}>
          <Select
            aria-label="Result"
            value={String(only)}
            options={statusFilters}
            choose={(next) => setOnly(Number(next))}
          />
          <SaveTable file={name} cells={() => fetchRecipientExportRows(query)} />
        </div>
      }
    >
      <ReadResult read={read}>
        {(page) => <MessageTable page={page} pager={pager} caption="Recipients" columns={columns} />}
      </ReadResult>
    </Panel>
  );
}
