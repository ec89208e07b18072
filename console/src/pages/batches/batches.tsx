// The workspace's batches, with their progress.
import { Link, type WorkspaceRoute } from "../../routing";
import { useRead } from "../../api";
import { type Batch, Batches, describeOperation } from "../../api/executions/batches";
import { useTitleLookup } from "../../api/journeys/titles";
import {
  CliEquivalent,
  buttonClass,
  type Column,
  EmptyState,
  Page,
  Panel,
  ReadResult,
  Table,
  Tag,
  Time,
} from "../../components";
import { formatNumber } from "../../format/numbers";
import { BatchPage } from "./batch";
import { BatchControls, BatchProgress, StateTag } from "./status";

function BatchList({ workspace }: { workspace: string }) {
  const read = useRead(Batches.method.list, { workspace }, { every: 2_000 });
  const journeys = read.data?.batches.flatMap(({ filter }) => filter?.journeys ?? []);
  const titles = useTitleLookup(workspace, journeys);
  const columns: Column<Batch>[] = [
    {
      key: "batch",
      title: "Batch",
      main: true,
      render: (row) => (
        <Link to={{ page: "batches", number: Number(row.number) }}>
          {String(row.number)}: {describeOperation(row, titles)}
        </Link>
      ),
    },
    { key: "state", title: "State", render: (row) => <StateTag batch={row} /> },
    { key: "progress", title: "Progress", render: (row) => <BatchProgress batch={row} /> },
    {
      key: "refused",
      title: "Refused",
      render: ({ counts }) =>
        counts?.refused ? (
          <Tag tone="warn" icon="warning">
            {formatNumber(counts.refused)}
          </Tag>
        ) : null,
    },
    { key: "started", title: "Started", render: (row) => <Time at={row.createdAt} /> },
    { key: "actor", title: "By", render: (row) => row.actor },
    { key: "reason", title: "Reason", render: (row) => row.reason },
    {
      key: "controls",
      title: "Actions",
      silent: true,
      render: (row) => <BatchControls workspace={workspace} batch={row} small />,
    },
  ];
  return (
    <Page title="Batches" named="Batches">
      <Panel flush>
        <ReadResult read={read}>
          {({ batches }) =>
            batches.length > 0 ? (
              <Table caption="Batches" columns={columns} rows={batches} keyOf={(row) => String(row.number)} />
            ) : (
              <EmptyState
                title="No batches yet"
                action={
                  <Link to={{ page: "executions", filter: {} }} className={buttonClass({ look: "primary" })}>
                    Open Activity
                  </Link>
                }
              >
                A batch changes all records that match a filter. Filter the records, then choose Change all.
              </EmptyState>
            )
          }
        </ReadResult>
      </Panel>
      <CliEquivalent>sojourn batch list</CliEquivalent>
    </Page>
  );
}

export default function BatchesPage({ place }: { place: Extract<WorkspaceRoute, { page: "batches" }> }) {
  const { workspace, number: id } = place;
  return id === undefined ? <BatchList workspace={workspace} /> : <BatchPage key={id} workspace={workspace} id={id} />;
}
