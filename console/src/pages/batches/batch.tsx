// One batch: what it does, how far it is, and the result for each record.
import { useState } from "react";
import { Link } from "../../routing";
import { statusLabel, statusWord, type TimeRange, toApiError, useAnswer, useRead } from "../../api";
import {
  type Batch,
  Batches,
  BatchOutcome,
  type BatchResult,
  describeOperation,
  listResults,
  processed,
} from "../../api/executions/batches";
import { type Titles, useTitles } from "../../api/journeys/titles";
import { startDownload } from "../../api/customers/start-download";
import {
  AsCommand,
  buttonClass,
  SaveTable,
  savedCells,
  Choice,
  type Column,
  Empty,
  Notice,
  Page,
  Panel,
  Quiet,
  Shown,
  Table,
  Time,
} from "../../components";
import { Failed } from "../../format/api-error";
import { many, number } from "../../format/numbers";
import { sentence, titleOf } from "../../format/states";
import { moment } from "../../format/times";
import style from "./batches.module.css";
import { Controls, Progress, StateTag } from "./status";

/** How many results the page shows. The file has all of them. */
const shown = 100;

const outcomes = {
  all: BatchOutcome.UNSPECIFIED,
  done: BatchOutcome.DONE,
  skipped: BatchOutcome.SKIPPED,
  refused: BatchOutcome.REFUSED,
  cancelled: BatchOutcome.CANCELLED,
  pending: BatchOutcome.PENDING,
} as const;
type Outcome = keyof typeof outcomes;
const outcomeNames = Object.keys(outcomes) as Outcome[];
const nameOf = (outcome: BatchOutcome) => outcomeNames.find((name) => outcomes[name] === outcome) ?? "";

function countsOf(batch: Batch): Record<Outcome, bigint> {
  const { done = 0n, skipped = 0n, refused = 0n, cancelled = 0n } = batch.counts ?? {};
  const all = batch.total ?? 0n;
  return { all, done, skipped, refused, cancelled, pending: all - processed(batch) - cancelled };
}

const period = ({ from, to }: TimeRange) =>
  [from !== undefined && `from ${moment(from)}`, to !== undefined && `until ${moment(to)}`].filter(Boolean).join(" ");

function describeSelection({ filter, operation, namedCustomers, namedExecutions }: Batch, titles: Titles): string {
  if (operation?.operation.case === "enrol") {
    const { audience, broadcast } = operation.operation.value;
    return audience === "" ? `Recipients of ${titleOf(broadcast)}` : `Members of ${titleOf(audience)}`;
  }
  // A stage name has one title only within one journey.
  const journey = filter?.journeys.length === 1 ? filter.journeys[0] : undefined;
  const stage = (name: string) => (journey === undefined ? titleOf(name) : titles.stage(journey, name));
  const flag = (value: boolean | undefined) => (value === undefined ? [] : [value ? "yes" : "no"]);
  const parts: [string, readonly (string | number)[] | undefined][] = [
    ["journey", filter?.journeys.map(titles.journey)],
    ["version", filter?.versions],
    ["stage", filter?.stages.map(stage)],
    ["status", filter?.statuses.map((status) => statusLabel(statusWord(status)))],
    ["outcome", filter?.outcomes],
    ["audience", filter?.audiences.map(titleOf)],
    ["incident", flag(filter?.incident)],
    ["overdue", flag(filter?.overdue)],
    ["stalled", flag(filter?.stalled)],
    ["started", filter?.started.map(period)],
    ["entered", filter?.entered.map(period)],
    ["exited", filter?.ended.map(period)],
    ["due", filter?.due.map(period)],
    ["visited", filter?.visited.map(stage)],
    ["moved", filter?.moved.map(({ from, to }) => `${stage(from)} to ${stage(to)}`)],
    ["condition", filter?.where ? [filter.where] : []],
    ["only", namedCustomers > 0 ? [many(namedCustomers, "named customer")] : []],
    ["only", namedExecutions > 0 ? [many(namedExecutions, "named record")] : []],
  ];
  const given = parts.flatMap(([name, values]) => (values?.length ? [`${name}: ${values.join(", ")}`] : []));
  return given.length > 0 ? given.join(" · ") : "All records";
}

const columns: Column<BatchResult>[] = [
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
        <Quiet>Erased</Quiet>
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
    render: (row) => titleOf(nameOf(row.outcome)),
    saved: [["Result", (row) => nameOf(row.outcome)]],
  },
  {
    key: "reason",
    title: "Reason",
    render: (row) => row.reason && sentence(row.reason),
    saved: [["Reason", (row) => row.reason]],
  },
];

function Results({ workspace, batch }: { workspace: string; batch: Batch }) {
  const [outcome, setOutcome] = useState<Outcome>("all");
  const counts = countsOf(batch);
  const read = useAnswer(
    ["batch results", workspace, String(batch.number), outcome, batch.state],
    (signal) => listResults(workspace, batch.number, outcomes[outcome], shown, signal),
    { every: batch.endedAt === undefined && 3_000, keep: 4 },
  );
  const cells = async () => {
    await startDownload(workspace, "BATCH_RESULTS", String(batch.number));
    return listResults(workspace, batch.number, outcomes[outcome]).then(
      ({ results }) => savedCells(columns, results),
      (error: unknown) => Promise.reject(new Failed(toApiError(error))),
    );
  };
  const options = outcomeNames
    .filter((name) => name === outcome || name === "all" || counts[name] > 0n)
    .map((name) => [name, `${titleOf(name)} (${number(counts[name])})`] as const);
  return (
    <Panel
      title="Results"
      beside={<Choice label="Result" value={outcome} options={options} choose={setOutcome} />}
      flush
    >
      <Shown read={read}>
        {({ results, more }) =>
          results.length === 0 ? (
            <Empty title="No records" />
          ) : (
            <>
              <div className={style.above}>
                <Quiet>{more && `Showing the first ${shown}. The export has all of them.`}</Quiet>
                <SaveTable file={`batch-${batch.number}`} cells={cells} />
              </div>
              <Table caption="Results" columns={columns} rows={results} keyOf={(row) => String(results.indexOf(row))} />
            </>
          )
        }
      </Shown>
    </Panel>
  );
}

function Details({ workspace, batch }: { workspace: string; batch: Batch }) {
  const counts = countsOf(batch);
  const titles = useTitles(workspace, batch.filter?.journeys);
  const totals = (["done", "skipped", "refused", "cancelled"] as const).filter((name) => counts[name] > 0n);
  return (
    <>
      {batch.note !== "" && <Notice tone="warn">{sentence(batch.note)}</Notice>}
      {batch.missingShards.length > 0 && (
        <Notice tone="warn">The counts are incomplete: {many(batch.missingShards.length, "shard")} unavailable.</Notice>
      )}
      <Panel title="Details">
        <dl className={style.details}>
          <dt>Progress</dt>
          <dd>
            <Progress batch={batch} />
            {totals.length > 0 && <p>{totals.map((name) => `${number(counts[name])} ${name}`).join(", ")}</p>}
            {batch.reasons.map(({ outcome, reason, count }) => (
              <p key={`${outcome} ${reason}`}>
                <Quiet>
                  {number(count)} {nameOf(outcome)}: {reason}
                </Quiet>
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
            {batch.endedAt === undefined ? `${many(batch.rate, "record")} per second` : <Time at={batch.endedAt} />}
          </dd>
        </dl>
      </Panel>
      {batch.hasResults && <Results workspace={workspace} batch={batch} />}
      {!batch.hasResults && batch.total !== undefined && (
        <p>
          <Quiet>The results for individual records are no longer kept.</Quiet>
        </p>
      )}
      <AsCommand>{`sojourn batch show ${batch.number}`}</AsCommand>
    </>
  );
}

export function BatchPage({ workspace, id }: { workspace: string; id: number }) {
  const [ended, setEnded] = useState(false);
  const read = useRead(Batches.method.get, { workspace, number: BigInt(id) }, { every: !ended && 1_000 });
  const batch = read.data;
  if (batch?.endedAt !== undefined && !ended) setEnded(true);
  const title = batch ? `Batch ${id}: ${describeOperation(batch)}` : `Batch ${id}`;
  return (
    <Page
      title={title}
      named={title}
      beside={batch && <StateTag batch={batch} />}
      actions={
        <>
          {batch && <Controls workspace={workspace} batch={batch} />}
          <Link to={{ page: "batches" }} className={buttonClass()}>
            All batches
          </Link>
        </>
      }
    >
      <Shown read={read}>{(found) => <Details workspace={workspace} batch={found} />}</Shown>
    </Page>
  );
}
