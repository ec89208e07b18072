// Addresses that the workspace must not contact.
import { useState } from "react";
import { Link, navigate, type WorkspaceRoute } from "../../routing";
import {
  Button,
  buttonClass,
  type Column,
  EmptyState,
  ErrorBox,
  Page,
  Pager,
  Panel,
  Picker,
  SearchField,
  ReadResult,
  Table,
  Time,
  usePager,
  useWrite,
} from "../../components";
import { startDownload } from "../../api/customers/start-download";
import { asTextFormula, formatCsv, saveCsv } from "../../components/csv";
import { pluralise } from "../../format/numbers";
import { toDate } from "../../format/times";
import { call, collectPages, toApiError, useApiQuery, useDebounced } from "../../api";
import {
  describeEntry,
  describeReason,
  suppressionReasons,
  type Suppression,
  type SuppressionReason,
  Suppressions,
  UNCLEAR_ENTRY_TIME,
} from "../../api/messaging/suppressions";
import { AddAddressesDialog, RemoveEntryDialog } from "./edit";
import style from "./suppressions.module.css";

interface SuppressionQuery {
  workspace: string;
  search: string;
  reason?: SuppressionReason;
}

const pageSize = 100;

async function listSuppressions(query: SuppressionQuery, most: number, from: string, signal?: AbortSignal) {
  let total = 0n;
  const { items, next } = await collectPages(
    most,
    async (pageToken, wanted) => {
      const page = await call(
        Suppressions.method.list,
        { ...query, pageSize: Math.min(1_000, wanted), pageToken },
        signal,
      );
      total = page.total;
      return { items: page.suppressions, next: page.nextPageToken };
    },
    from,
  );
  return { entries: items, total, from, next };
}

/** Saves every entry that matches the filters, in a format that Import reads. */
async function exportCsv(query: SuppressionQuery) {
  await startDownload(query.workspace, "SUPPRESSIONS");
  const { entries } = await listSuppressions(query, Number.POSITIVE_INFINITY, "");
  const hasTopics = entries.some(({ topic }) => topic !== "");
  const rows = entries.map(({ address, reason, at, actor, note, topic }) => [
    address,
    describeReason(reason).key,
    toDate(at).toISOString(),
    actor,
    note,
    ...(hasTopics ? [topic] : []),
  ]);
  const header = ["address", "reason", "at", "actor", "note", ...(hasTopics ? ["topic"] : [])];
  saveCsv("suppressions", formatCsv([header, ...rows], asTextFormula));
}

export default function SuppressionsPage({ place }: { place: Extract<WorkspaceRoute, { page: "suppressions" }> }) {
  const { workspace, search = "" } = place;
  const reason = suppressionReasons.find(({ key }) => key === place.reason);
  const query = { workspace, search: useDebounced(search.trim()), reason: reason?.reason };
  const pager = usePager(JSON.stringify(query));
  const read = useApiQuery(
    ["suppressions", workspace, query, pager.token],
    (signal) => listSuppressions(query, pageSize, pager.token, signal),
    {
      keep: 2,
      every: 15_000,
    },
  );
  const [dialog, setDialog] = useState<"add" | Suppression>();
  const exporting = useWrite(() => exportCsv(query), toApiError);
  const close = () => setDialog(undefined);
  const filtered = query.search !== "" || reason !== undefined;
  const columns: Column<Suppression>[] = [
    { key: "address", title: "Address", main: true, render: ({ address }) => address },
    { key: "reason", title: "Reason", render: describeEntry },
    { key: "at", title: "Since", render: ({ at }) => at !== UNCLEAR_ENTRY_TIME && <Time at={at} /> },
    { key: "actor", title: "Added by", render: ({ actor }) => actor },
    { key: "note", title: "Note", render: ({ note }) => note && <span className={style.wrap}>{note}</span> },
    {
      key: "actions",
      title: "Actions",
      silent: true,
      render: (entry) => (
        <span className={style.end}>
          <Button
            needs="executions.act"
            small
            look="quiet"
            aria-label={`Remove ${entry.address}`}
            onClick={() => setDialog(entry)}
          >
            Remove…
          </Button>
        </span>
      ),
    },
  ];
  return (
    <Page
      title="Suppression list"
      named="Suppression list"
      beside={read.data && pluralise(read.data.total, "entry", "entries")}
      actions={
        <>
          <Button disabled={exporting.busy || !read.data?.entries.length} onClick={exporting.submit}>
            {exporting.busy ? "Exporting…" : filtered ? "Export matches" : "Export CSV"}
          </Button>
          <Link to={{ page: "suppression-import" }} className={buttonClass()}>
            Import CSV
          </Link>
          <Button needs="executions.act" look="primary" onClick={() => setDialog("add")}>
            Add addresses…
          </Button>
        </>
      }
    >
      <div className={style.filters}>
        <SearchField
          label="Search addresses"
          value={search}
          set={(next) => navigate({ ...place, search: next || undefined }, true)}
        />
        <Picker
          label="Filter by reason"
          value={reason?.key ?? ""}
          options={[
            { value: "", label: "All reasons" },
            ...suppressionReasons.map(({ key, label }) => ({ value: key, label })),
          ]}
          choose={(value) => navigate({ ...place, reason: value || undefined }, true)}
        />
      </div>
      {exporting.error && <ErrorBox error={exporting.error} again={exporting.submit} />}
      <Panel flush>
        <ReadResult read={read} lines={8}>
          {({ entries }) =>
            entries.length > 0 ? (
              <Table
                caption="Suppressed addresses"
                columns={columns}
                rows={entries}
                keyOf={(entry) => `${entry.address} ${entry.reason} ${entry.topic}`}
              />
            ) : filtered || pager.page > 1 ? (
              <EmptyState title="No matching addresses" />
            ) : (
              <EmptyState icon="blocked" title="No suppressed addresses">
                Journeys and broadcasts don’t contact addresses on this list. Opt-outs and hard bounces are added
                automatically. If you are moving from another tool, import its list before you go live.
              </EmptyState>
            )
          }
        </ReadResult>
        {read.data && <Pager pager={pager} next={read.data.next} loading={read.data.from !== pager.token} />}
      </Panel>
      {dialog === "add" && <AddAddressesDialog workspace={workspace} close={close} />}
      {typeof dialog === "object" && <RemoveEntryDialog workspace={workspace} entry={dialog} close={close} />}
    </Page>
  );
}
