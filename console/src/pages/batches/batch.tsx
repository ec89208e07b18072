// One batch: what it does, how far it is, and the result for each record.
import { useState } from "react";
import { Link } from "../../routing";
import { statusLabel, toStatusKeyword, type TimeRange, toApiError, useApiQuery, useRead } from "../../api";
import {
  type Batch,
  Batches,
  BatchOutcome,
  type BatchResult,
  describeOperation,
  listResults,
  processedCount,
} from "../../api/executions/batches";
import { type TitleLookup, useTitleLookup } from "../../api/journeys/titles";
import { startDownload } from "../../api/customers/start-download";
import {
  CliEquivalent,
  buttonClass,
  SaveTable,
  toExportRows,
  ChoiceGroup,
  type Column,
  EmptyState,
  Notice,
  Page,
  Panel,
  MutedText,
  ReadResult,
  Table,
  Time,
} from "../../components";
import { OperationError } from "../../format/api-error";
import { pluralise, formatNumber } from "../../format/numbers";
import { toSentence, humaniseId } from "../../format/states";
import { formatDateTime } from "../../format/times";
import style from "./batches.module.css";
import { BatchControls, BatchProgress, StateTag } from "./status";

/** How many results the page shows. The file has all of them. */
const MAX_SHOWN_RESULTS = 100;

const outcomesByName = {
  all: BatchOutcome.UNSPECIFIED,
  done: BatchOutcome.DONE,
  skipped: BatchOutcome.SKIPPED,
  refused: BatchOutcome.REFUSED,
  cancelled: BatchOutcome.CANCELLED,
  pending: BatchOutcome.PENDING,
} as const;
type OutcomeName = keyof typeof outcomesByName;
const outcomeNames = Object.keys(outcomesByName) as OutcomeName[];
const outcomeName = (outcome: BatchOutcome) => outcomeNames.find((name) => outcomesByName[name] === outcome) ?? "";

function countsByOutcome(batch: Batch): Record<OutcomeName, bigint> {
  const { done = 0n, skipped = 0n, refused = 0n, cancelled = 0n } = batch.counts ?? {};
  const all = batch.total ?? 0n;
  return { all, done, skipped, refused, cancelled, pending: all - processedCount(batch) - cancelled };
}

const formatPeriod = ({ from, to }: TimeRange) =>
  [from !== undefined && `from ${formatDateTime(from)}`, to !== undefined && `until ${formatDateTime(to)}`]
    .filter(Boolean)
    .join(" ");

function describeSelection({ filter, operation, namedCustomers, namedExecutions }: Batch, titles: TitleLookup): string {
  if (operation?.operation.case === "enrol") {
    const { audience, broadcast } = operation.operation.value;
    return audience === "" ? `Recipients of ${titles.broadcast(broadcast)}` : `Members of ${humaniseId(audience)}`;
  }
  // A stage name has one title only within one journey.
  const journey = filter?.journeys.length === 1 ? filter.journeys[0] : undefined;
  const stage = (name: string) => (journey === undefined ? humaniseId(name) : titles.stage(journey, name));
  const flag = (value: boolean | undefined) => (value === undefined ? [] : [value ? "yes" : "no"]);
  const parts: [string, readonly (string | number)[] | undefined][] = [
    ["journey", filter?.journeys.map(titles.journey)],
    ["version", filter?.versions],
    ["stage", filter?.stages.map(stage)],
    ["status", filter?.statuses.map((status) => statusLabel(toStatusKeyword(status)))],
    ["outcome", filter?.outcomes],
    ["audience", filter?.audiences.map(humaniseId)],
    ["incident", flag(filter?.incident)],
    ["overdue", flag(filter?.overdue)],
    ["stalled", flag(filter?.stalled)],
    ["started", filter?.started.map(formatPeriod)],
    ["entered", filter?.entered.map(formatPeriod)],
    ["exited", filter?.ended.map(formatPeriod)],
    ["due", filter?.due.map(formatPeriod)],
    ["visited", filter?.visited.map(stage)],
    ["moved", filter?.moved.map(({ from, to }) => `${stage(from)} to ${stage(to)}`)],
    ["condition", filter?.where ? [filter.where] : []],
    ["only", namedCustomers > 0 ? [pluralise(namedCustomers, "named customer")] : []],
    ["only", namedExecutions > 0 ? [pluralise(namedExecutions, "named record")] : []],
  ];
  const given = parts.flatMap(([name, values]) => (values?.length ? [`${name}: ${values.join(", ")}`] : []));
  return given.length > 0 ? given.join(" · ") : "All records";
}

const resultColumns: Column<BatchResult>[] = [
  {
    key: "customer",
    title: "Customer",
    main: true,
    render: ({ customer, execution }) =>
      customer ? (
        <Link to={execution === "" ? { page: "customer", customer } : { page: "execution", id: execution }}>
          {customer.value}
        </Link>
      ) : (
        <MutedText>Erased or expired</MutedText>
      ),
    saved: [
      ["Customer", (row) => row.customer?.value],
      ["Identifier", (row) => row.customer?.name],
      ["Execution ID", (row) => row.execution],
    ],
  },
  {
    key: "result",
    title: "Result",
    render: (row) => humaniseId(outcomeName(row.outcome)),
    saved: [["Result", (row) => outcomeName(row.outcome)]],
  },
  {
    key: "reason",
    title: "Reason",
    render: (row) => row.reason && toSentence(row.reason),
    saved: [["Reason", (row) => row.reason]],
  },
];

function BatchResults({ workspace, batch }: { workspace: string; batch: Batch }) {
  const [outcome, setOutcome] = useState<OutcomeName>("all");
  const counts = countsByOutcome(batch);
  const read = useApiQuery(
    ["batch results", workspace, String(batch.number), outcome, batch.state],
    (signal) => listResults(workspace, batch.number, outcomesByName[outcome], MAX_SHOWN_RESULTS, signal),
    { every: batch.endedAt === undefined && 3_000, keep: 4 },
  );
  const fetchExportRows = async () => {
    await startDownload(workspace, "BATCH_RESULTS", String(batch.number));
    return listResults(workspace, batch.number, outcomesByName[outcome]).then(
      ({ results }) => toExportRows(resultColumns, results),
      (error: unknown) => Promise.reject(new OperationError(toApiError(error))),
    );
  };
  const options = outcomeNames
    .filter((name) => name === outcome || name === "all" || counts[name] > 0n)
    .map((name) => [name, `${humaniseId(name)} (${formatNumber(counts[name])})`] as const);
  return (
    <Panel
      title="Results"
      beside={<ChoiceGroup label="Result" value={outcome} options={options} choose={setOutcome} />}
      flush
    >
      <ReadResult read={read}>
        {({ results, more }) =>
          results.length === 0 ? (
            <EmptyState title="No records" />
          ) : (
            <>
              <div className={style.above}>
                <MutedText>{more && `Showing the first ${MAX_SHOWN_RESULTS}. The export has all of them.`}</MutedText>
                <SaveTable file={`batch-${batch.number}`} cells={fetchExportRows} />
              </div>
              <Table
                caption="Results"
                columns={resultColumns}
                rows={results}
                keyOf={(row) => String(results.indexOf(row))}
              />
            </>
          )
        }
      </ReadResult>
    </Panel>
  );
}

function BatchDetails({ workspace, batch }: { workspace: string; batch: Batch }) {
  const counts = countsByOutcome(batch);
  const titles = useTitleLookup(workspace, batch.filter?.journeys);
  const totals = (["done", "skipped", "refused", "cancelled"] as const).filter((name) => counts[name] > 0n);
  return (
    <>
      {batch.note !== "" && <Notice tone="warn">{toSentence(batch.note)}</Notice>}
      {batch.missingShards.length > 0 && (
        <Notice tone="warn">
          The counts are incomplete: {pluralise(batch.missingShards.length, "shard")} unavailable.
        </Notice>
      )}
      <Panel title="Details">
        <dl className={style.details}>
          <dt>Progress</dt>
          <dd>
            <BatchProgress batch={batch} />
            {totals.length > 0 && <p>{totals.map((name) => `${formatNumber(counts[name])} ${name}`).join(", ")}</p>}
            {batch.reasons.map(({ outcome, reason, count }) => (
              <p key={`${outcome} ${reason}`}>
                <MutedText>
                  {formatNumber(count)} {outcomeName(outcome)}: {reason}
                </MutedText>
              </p>
            ))}
          </dd>
          <dt>Filter</dt>
          <dd>{describeSelection(batch, titles)}</dd>
          <dt>Reason</dt>
          <dd>{batch.reason}</dd>
          <dt>Started</dt>
          <dd>
            <Time at={batch.createdAt} /> by {batch.actor}
          </dd>
          <dt>{batch.endedAt === undefined ? "Rate" : "Ended"}</dt>
          <dd>
            {batch.endedAt === undefined ? (
              `${pluralise(batch.rate, "record")} per second`
            ) : (
              <Time at={batch.endedAt} />
            )}
          </dd>
        </dl>
      </Panel>
      {batch.hasResults && <BatchResults workspace={workspace} batch={batch} />}
      {!batch.hasResults && batch.total !== undefined && (
        <p>
          <MutedText>The results for individual records are no longer kept.</MutedText>
        </p>
      )}
      <CliEquivalent>{`sojourn batch show ${batch.number}`}</CliEquivalent>
    </>
  );
}

export function BatchPage({ workspace, id }: { workspace: string; id: number }) {
  const [ended, setEnded] = useState(false);
  const read = useRead(Batches.method.get, { workspace, number: BigInt(id) }, { every: !ended && 1_000 });
  const batch = read.data;
  if (batch?.endedAt !== undefined && !ended) setEnded(true);
  const titles = useTitleLookup(workspace, batch?.filter?.journeys);
  const title = batch ? `Batch ${id}: ${describeOperation(batch, titles)}` : `Batch ${id}`;
  return (
    <Page
      title={title}
      named={title}
      beside={batch && <StateTag batch={batch} />}
      actions={
        <>
          {batch && <BatchControls workspace={workspace} batch={batch} />}
          <Link to={{ page: "batches" }} className={buttonClass()}>
            All batches
          </Link>
        </>
      }
    >
      <ReadResult read={read}>{(found) => <BatchDetails workspace={workspace} batch={found} />}</ReadResult>
    </Page>
  );
}
