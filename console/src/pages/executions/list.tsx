// The list of executions, with filters, sorting and bulk operations.
import { useCallback, useMemo, useState } from "react";
import { type Filter, filterKeys, navigate, Link, type SortOrder } from "../../routing";
import {
  CliEquivalent,
  Button,
  buttonClass,
  Explanation,
  Page,
  Panel,
  Picker,
  MutedText,
  SaveTable,
  ReadResult,
  Table,
  Tag,
} from "../../components";
import { ExportLink, RecordTabs } from "../../components/record-tabs";
import { pluralise, formatNumber } from "../../format/numbers";
import { shellQuote } from "../../format/shell";
import { type Execution, isInProgress, listExecutions, useApiQuery, useCount } from "../../api";
import { useJourneys } from "../../api/journeys/journey";
import { useTitleLookup } from "../../api/journeys/titles";
import { BulkDialog } from "./bulk";
import {
  availableOperations,
  ManualOperationDialog,
  type ManualOperation,
  operationPermission,
  operationLabels,
} from "./byhand";
import style from "./executions.module.css";
import {
  type ExecutionsRoute,
  ExecutionFilters,
  flagKeys,
  NoMatches,
  type FilterChip,
  useFilterOptions,
} from "./filters";
import { periodCliFlags } from "./periods";
import { fetchExecutionExportRows } from "./saved";
import { recordColumns } from "./columns";

/** Successive row limits. Scrolling to the end of the list advances to the next one. */
const rowLimits = [200, 1_000, 3_000, 10_000] as const;

const orderLabels: Record<SortOrder, [oldest: string, newest: string]> = {
  entered: ["Longest in stage", "Shortest in stage"],
  started: ["Oldest first", "Newest first"],
  ended: ["Exited earliest", "Exited most recently"],
  due: ["Earliest deadline", "Latest deadline"],
};

function cliCommand({ filter, order, newest }: ExecutionsRoute): string {
  const known = [
    "journey",
    "stage",
    "application",
    "status",
    "customer",
    "audience",
    "version",
    "visited",
    "moved",
    "where",
  ] as const;
  return [
    "sojourn execution list",
    ...known.flatMap((key) => (filter[key] ?? []).map((value) => `--${key} ${shellQuote(value)}`)),
    ...flagKeys.filter((key) => filter[key]).map((key) => `--${key}`),
    ...periodCliFlags(filter),
    `--order ${order ?? "entered"}`,
    ...(newest ? ["--descending"] : []),
  ].join(" ");
}

export default function ExecutionsPage({ place }: { place: ExecutionsRoute }) {
  const { workspace, filter, order = "entered", newest = false } = place;
  const { titleFor } = useFilterOptions(workspace, filter);
  const chips = filterKeys.flatMap((key) =>
    (filter[key] ?? []).map((value): FilterChip => ({ key, value, words: titleFor(key, value) })),
  );
  const wanted = JSON.stringify([filter, order, newest]);
  const [fetched, setFetched] = useState<{ wanted: string; step: number }>({ wanted, step: 0 });
  const step = fetched.wanted === wanted ? fetched.step : 0;
  const most = rowLimits[step] ?? rowLimits[0];
  const read = useApiQuery(
    ["executions", workspace, wanted, most],
    (signal) => listExecutions(workspace, filter, most, { order, newest }, signal),
    // Poll long lists less often, because they are expensive for the server.
    { every: most > 1_000 ? 30_000 : 5_000, keep: 3 },
  );
  const count = useCount(workspace, filter, { every: most > 1_000 ? 30_000 : 5_000 }).data;
  const found = read.data;
  const rows = useMemo(() => found?.executions ?? [], [found]);
  const total = found && !found.more ? BigInt(rows.length) : count?.count;
  const more = found?.more === true && step < rowLimits.length - 1;
  const fetchMore = useCallback(() => setFetched({ wanted, step: step + 1 }), [wanted, step]);
  const [ticked, setTicked] = useState<ReadonlySet<string>>(new Set());
  const [deed, setDeed] = useState<{ deed: ManualOperation; executions: Execution[] }>();
  const [bulk, setBulk] = useState(false);
  const versions = useMemo(() => {
    const all = new Map(rows.map(({ journey, version }) => [`${journey} ${version}`, { name: journey, version }]));
    return [...all.values()];
  }, [rows]);
  const textOf = useJourneys(workspace, versions);
  const titles = useTitleLookup(workspace);
  const show = (next: Filter) => navigate({ ...place, filter: next });
  const chosen = rows.filter((row) => ticked.has(row.id));
  const inside = chosen.filter(isInProgress);
  const targetsOf = (operation: ManualOperation) =>
    inside.filter((execution) => availableOperations(execution).includes(operation));
  const withIncident = chosen.filter(({ incident }) => incident);
  const oneVersion = new Set(inside.map(({ journey, version }) => `${journey} ${version}`)).size === 1;
  const [first] = inside;

  return (
    <Page
      title="Activity"
      named="Activity"
      beside={<Explanation />}
      actions={
        <>
          <Link to={{ page: "batches" }} className={buttonClass()}>
            Batches
          </Link>
          <ExportLink journey={filter.journey?.[0]} />
        </>
      }
    >
      <RecordTabs current="executions" />
      <ExecutionFilters place={place} chips={chips} show={show} />
      <Panel flush>
        <div className={style.total}>
          <b role="status">
            {total === undefined ? "…" : `${count?.atLeast ? "at least " : ""}${pluralise(total, "record")}`}
          </b>
          {found && found.missing.length > 0 && (
            <Tag tone="warn" icon="warning">
              Incomplete: {pluralise(found.missing.length, "shard")} unavailable
            </Tag>
          )}
          {found?.ordered === false && <MutedText>Too many records to sort. Narrow the filter.</MutedText>}
          {rows.length > 0 && (
            <Button needs="executions.act" small onClick={() => setBulk(true)}>
              Change all…
            </Button>
          )}
          {rows.length > 0 && <SaveTable file="records" cells={() => fetchExecutionExportRows(workspace, filter)} />}
          <Picker
            small
            label="Order"
            value={`${order} ${newest}`}
            options={(Object.keys(orderLabels) as SortOrder[]).flatMap((key) =>
              [false, true].map((last) => ({ value: `${key} ${last}`, label: orderLabels[key][last ? 1 : 0] })),
            )}
            choose={(value) => {
              const [by, last] = value.split(" ");
              navigate({ ...place, order: by as SortOrder, newest: last === "true" || undefined }, true);
            }}
          />
        </div>
        <ReadResult read={read} lines={8}>
          {() =>
            rows.length === 0 ? (
              <NoMatches place={place} chips={chips} show={show} />
            ) : (
              <>
                <Table
                  caption="Records"
                  columns={recordColumns(textOf, ticked, setTicked, titles)}
                  rows={rows}
                  keyOf={(row) => row.id}
                  chosen={(row) => ticked.has(row.id)}
                  end={more ? fetchMore : undefined}
                />
                {found?.more && !more && total !== undefined && total > rows.length && (
                  <p className={style.note}>
                    Showing the first {formatNumber(rows.length)}. Filter or change the order to see the rest.
                  </p>
                )}
              </>
            )
          }
        </ReadResult>
      </Panel>
      {chosen.length > 0 && (
        <div className={style.chosen} role="region" aria-label="Selected records">
          <b>{formatNumber(chosen.length)} selected</b>
          {(["hold", "resume", "move", "stop"] as const).map((one) => (
            <Button
              needs={operationPermission(one)}
              key={one}
              small
              disabled={targetsOf(one).length === 0 || (one === "move" && !oneVersion)}
              title={one === "move" && !oneVersion ? "Select records from a single journey version" : undefined}
              onClick={() => setDeed({ deed: one, executions: targetsOf(one) })}
            >
              {operationLabels[one]}
            </Button>
          ))}
          {withIncident.length > 0 && (
            <Button needs="executions.act" small onClick={() => setDeed({ deed: "clear", executions: withIncident })}>
              {operationLabels.clear}
            </Button>
          )}
          {found?.more === false && rows.length <= rowLimits[0] ? (
            <Button small look="quiet" onClick={() => setTicked(new Set(rows.map((row) => row.id)))}>
              Select all {formatNumber(rows.length)}
            </Button>
          ) : (
            <Button needs="executions.act" small look="quiet" onClick={() => setBulk(true)}>
              Change all matching records…
            </Button>
          )}
          <Button small look="quiet" onClick={() => setTicked(new Set())}>
            Clear selection
          </Button>
        </div>
      )}
      {rows.length > 0 && <CliEquivalent>{cliCommand(place)}</CliEquivalent>}
      {bulk && <BulkDialog workspace={workspace} filter={filter} close={() => setBulk(false)} />}
      {deed && (
        <ManualOperationDialog
          {...deed}
          workspace={workspace}
          journey={first && textOf({ name: first.journey, version: first.version })}
          close={() => setDeed(undefined)}
        />
      )}
    </Page>
  );
}
