// Addresses that the workspace must not contact.
import { useState } from "react";
import { go, type WorkspaceRoute } from "../../address";
import { Button, type Column, Empty, Page, Panel, SearchField, Shown, Table, Time, ErrorBox } from "../../components";
import { asTextFormula, csvOf, save } from "../../components/csv";
import { many, number } from "../../words/numbers";
import { toDate } from "../../words/times";
import type { ApiError } from "../../words/api-error";
import { call, toApiError, useAnswer, useSettled } from "../../api";
import {
  describeReason,
  reasons,
  type Suppression,
  type SuppressionReason,
  Suppressions,
} from "../../api/suppressions";
import { AddAddresses, RemoveEntry } from "./edit";
import { ImportFile } from "./import";
import style from "./suppressions.module.css";

interface Query {
  workspace: string;
  search: string;
  reason?: SuppressionReason;
}

const step = 100;

async function list(query: Query, most: number, signal?: AbortSignal) {
  const entries: Suppression[] = [];
  let [pageToken, total] = ["", 0n];
  do {
    const pageSize = Math.min(1_000, most - entries.length);
    const page = await call(Suppressions.method.list, { ...query, pageSize, pageToken }, signal);
    entries.push(...page.suppressions);
    [pageToken, total] = [page.nextPageToken, page.total];
  } while (pageToken !== "" && entries.length < most);
  return { entries, total, more: pageToken !== "" };
}

/** Saves every entry that matches the filters, in a format that Import reads. */
async function exportCsv(query: Query) {
  const { entries } = await list(query, Number.POSITIVE_INFINITY);
  const rows = entries.map(({ address, reason, at, actor, note }) => [
    address,
    describeReason(reason).key,
    toDate(at).toISOString(),
    actor,
    note,
  ]);
  save("suppressions", csvOf([["address", "reason", "at", "actor", "note"], ...rows], asTextFormula));
}

export default function SuppressionsPage({ place }: { place: Extract<WorkspaceRoute, { page: "suppressions" }> }) {
  const { workspace, search = "" } = place;
  const reason = reasons.find(({ key }) => key === place.reason);
  const query = { workspace, search: useSettled(search.trim()), reason: reason?.reason };
  const [most, setMost] = useState(step);
  const read = useAnswer(["suppressions", workspace, query, most], (signal) => list(query, most, signal), {
    keep: 2,
    every: 15_000,
  });
  const [dialog, setDialog] = useState<"add" | "import" | Suppression>();
  const [exporting, setExporting] = useState<{ busy?: boolean; error?: ApiError }>({});
  const close = () => setDialog(undefined);
  const startExport = () => {
    setExporting({ busy: true });
    exportCsv(query).then(
      () => setExporting({}),
      (thrown: unknown) => setExporting({ error: toApiError(thrown) }),
    );
  };
  const filtered = query.search !== "" || reason !== undefined;
  const columns: Column<Suppression>[] = [
    { key: "address", title: "Address", main: true, render: ({ address }) => address },
    { key: "reason", title: "Reason", render: (entry) => describeReason(entry.reason).label },
    { key: "at", title: "Since", render: ({ at }) => <Time at={at} /> },
    { key: "actor", title: "Added by", render: ({ actor }) => actor },
    { key: "note", title: "Note", render: ({ note }) => <span className={style.wrap}>{note}</span> },
    {
      key: "actions",
      title: "Actions",
      silent: true,
      render: (entry) => (
        <span className={style.end}>
          <Button needs="executions.act" small aria-label={`Remove ${entry.address}`} onClick={() => setDialog(entry)}>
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
      beside={read.data && many(read.data.total, "entry", "entries")}
      actions={
        <>
          <Button disabled={exporting.busy === true || !read.data?.entries.length} onClick={startExport}>
            {exporting.busy ? "Exporting…" : filtered ? "Export matches" : "Export CSV"}
          </Button>
          <Button needs="executions.act" onClick={() => setDialog("import")}>
            Import CSV…
          </Button>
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
          set={(next) => go({ ...place, search: next || undefined }, true)}
        />
        <select
          aria-label="Filter by reason"
          value={reason?.key ?? ""}
          onChange={({ target }) => go({ ...place, reason: target.value || undefined }, true)}
        >
          <option value="">All reasons</option>
          {reasons.map(({ key, label }) => (
            <option key={key} value={key}>
              {label}
            </option>
          ))}
        </select>
      </div>
      {exporting.error && <ErrorBox error={exporting.error} again={startExport} />}
      <Panel flush>
        <Shown read={read} lines={8}>
          {({ entries, more }) =>
            entries.length > 0 ? (
              <>
                <Table
                  caption="Suppressed addresses"
                  columns={columns}
                  rows={entries}
                  keyOf={(entry) => `${entry.address} ${entry.reason}`}
                />
                {more && (
                  <p className={style.more}>
                    Showing the first {number(entries.length)}.{" "}
                    <Button small onClick={() => setMost(most * 5)}>
                      Show more
                    </Button>
                  </p>
                )}
              </>
            ) : filtered ? (
              <Empty title="No matching addresses" />
            ) : (
              <Empty title="No suppressed addresses">
                Journeys don’t contact addresses on this list. Opt-outs and hard bounces are added automatically. If you
                are moving from another tool, import its list before you go live.
              </Empty>
            )
          }
        </Shown>
      </Panel>
      {dialog === "add" && <AddAddresses workspace={workspace} close={close} />}
      {dialog === "import" && <ImportFile workspace={workspace} close={close} />}
      {typeof dialog === "object" && <RemoveEntry workspace={workspace} entry={dialog} close={close} />}
    </Page>
  );
}
