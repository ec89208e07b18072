// A workspace's broadcasts, with their results.
import { Link, useCan, type WorkspaceRoute } from "../../routing";
import { useRead } from "../../api";
import { useAudienceTitles } from "../../api/audiences/audience-list";
import { Audiences, type Broadcast, BroadcastState } from "../../api/audiences/audiences";
import {
  CliEquivalent,
  buttonClass,
  type Column,
  EmptyState,
  MutedText,
  Notice,
  Page,
  Panel,
  ReadResult,
  Table,
  Time,
} from "../../components";
import { pluralise, formatNumber, formatPercent } from "../../format/numbers";
import { broadcastTitleOf, useBroadcastTitles } from "../../api/audiences/broadcast-titles";
import { formatDateTime, formatReportPeriod, zoneName } from "../../format/times";
import { trackedCount } from "../../api/messaging/tracking";
import { hasRevenue, useResults } from "../../api/analytics/results";
import { RevenueCell } from "../../revenue/amounts";
import { ResultsStatus } from "../../revenue/status";
import { BroadcastPage } from "./broadcast";
import { DraftsPanel, useDrafts } from "./drafts";
import { StateTag, summariseRecipients } from "./status";

function NewBroadcast({ primary, children }: { primary: boolean; children: string }) {
  if (!useCan("journeys.publish")) return null;
  return (
    <Link to={{ page: "new-broadcast" }} className={buttonClass({ look: primary ? "primary" : "plain" })}>
      {children}
    </Link>
  );
}

const shareColumn = (key: "opened" | "clicked" | "unsubscribed", title: string): Column<Broadcast> => ({
  key,
  title,
  number: true,
  render: ({ counts, untracked }) => {
    if (!counts?.sent) return "–";
    if (untracked && key !== "unsubscribed") return <MutedText>Not tracked</MutedText>;
    const base = key === "unsubscribed" ? counts.sent : trackedCount(counts);
    return `${formatNumber(counts[key])} (${formatPercent(counts[key], base)})`;
  },
});

function BroadcastList({ workspace }: { workspace: string }) {
  const read = useRead(Audiences.method.listBroadcasts, { workspace });
  const audienceTitle = useAudienceTitles(workspace);
  const broadcastTitle = useBroadcastTitles(workspace);
  const all = read.data?.broadcasts ?? [];
  const drafts = useDrafts(workspace).data?.drafts ?? [];
  const results = useResults({ workspace }).data;
  const missing = all[0]?.missingShards.length ?? 0;
  const columns: Column<Broadcast>[] = [
    {
      key: "name",
      title: "Broadcast",
      main: true,
      render: (row) => <Link to={{ page: "broadcasts", name: row.name }}>{broadcastTitleOf(row)}</Link>,
    },
    { key: "state", title: "State", render: (row) => <StateTag broadcast={row} /> },
    {
      key: "audience",
      title: "Audience",
      render: ({ content }) => content && summariseRecipients(content, audienceTitle, broadcastTitle),
    },
    {
      key: "time",
      title: "Time",
      render: ({ content, startsAt, state }) =>
        content?.local ? (
          `${formatReportPeriod(content.at.slice(0, 10))}, ${content.at.slice(11, 16)} local time`
        ) : state === BroadcastState.SCHEDULED || state === BroadcastState.PAUSED ? (
          `${formatDateTime(startsAt)} (${zoneName()})`
        ) : (
          <Time at={startsAt} />
        ),
    },
    {
      key: "sent",
      title: "Sent",
      number: true,
      render: ({ counts, listed }) => (listed === undefined ? "–" : formatNumber(counts?.sent ?? 0)),
    },
    shareColumn("opened", "Opened"),
    shareColumn("clicked", "Clicked"),
    shareColumn("unsubscribed", "Unsubscribed"),
  ];
  if (hasRevenue(results)) {
    const render = (row: Broadcast) =>
      row.untracked && row.counts?.sent ? (
        <MutedText>Not tracked</MutedText>
      ) : (
        <RevenueCell
          revenue={results.current?.broadcasts[row.name]?.revenue}
          selection={{ broadcast: row.name }}
          what={`from ${broadcastTitleOf(row)}`}
        />
      );
    columns.push({ key: "revenue", title: "Revenue", number: true, render });
  }

  return (
    <Page
      title="Broadcasts"
      named="Broadcasts"
      beside={all.length > 0 && pluralise(all.length, "broadcast")}
      actions={<NewBroadcast primary={all.length > 0}>New broadcast</NewBroadcast>}
    >
      {missing > 0 && (
        <Notice tone="warn">The counts are incomplete: {pluralise(missing, "shard")} unavailable.</Notice>
      )}
      {all.length > 0 && <ResultsStatus results={results} />}
      {drafts.length > 0 && <DraftsPanel workspace={workspace} drafts={drafts} />}
      <Panel flush>
        <ReadResult read={read}>
          {() =>
            all.length > 0 ? (
              <Table caption="Broadcasts" columns={columns} rows={all} keyOf={({ name }) => name} />
            ) : (
              <EmptyState
                icon="send"
                title={drafts.length > 0 ? "Nothing sent yet" : "No broadcasts yet"}
                action={<NewBroadcast primary>Create a broadcast</NewBroadcast>}
              >
                A broadcast sends one email to an audience or to everyone, now or at a time that you choose.
              </EmptyState>
            )
          }
        </ReadResult>
      </Panel>
      <CliEquivalent>sojourn broadcast list</CliEquivalent>
    </Page>
  );
}

export default function BroadcastsPage({
  place: { workspace, name },
}: {
  place: Extract<WorkspaceRoute, { page: "broadcasts" }>;
}) {
  if (name === undefined) return <BroadcastList workspace={workspace} />;
  return <BroadcastPage key={name} workspace={workspace} name={name} />;
}
