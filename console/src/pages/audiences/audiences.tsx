// A workspace's audiences.
import { Link, type WorkspaceRoute } from "../../routing";
import { audienceTitle, useAudiences } from "../../api/audiences/audience-list";
import type { Audience } from "../../api/audiences/audiences";
import { useWording } from "../../api/signals/wording";
import { useTitleLookup } from "../../api/journeys/titles";
import {
  CliEquivalent,
  buttonClass,
  type Column,
  EmptyState,
  Page,
  Panel,
  MutedText,
  ReadResult,
  Table,
  Time,
} from "../../components";
import { audienceLabel } from "../../document/measure";
import { pluralise, formatNumber } from "../../format/numbers";
import style from "./audiences.module.css";
import { ComputingTag, IncompleteNotice, isReady, AudienceUsage } from "./status";

const NewAudienceLink = ({ primary, children }: { primary: boolean; children: string }) => (
  <Link to={{ page: "audience-editor" }} className={buttonClass({ look: primary ? "primary" : "plain" })}>
    {children}
  </Link>
);

export default function AudiencesPage({
  place: { workspace },
}: {
  place: Extract<WorkspaceRoute, { page: "audiences" }>;
}) {
  const read = useAudiences(workspace, 5_000);
  const titles = useTitleLookup(workspace);
  const wording = useWording(workspace, undefined);
  const count = read.data?.audiences.length ?? 0;
  const columns: Column<Audience>[] = [
    {
      key: "audience",
      title: "Audience",
      main: true,
      render: (row) => (
        <span className={style.cell}>
          <Link to={{ page: "audience", name: row.name }}>{audienceTitle(row)}</Link>
          <MutedText>{row.description || audienceLabel(row.when, wording)}</MutedText>
        </span>
      ),
    },
    {
      key: "members",
      title: "Members",
      number: true,
      render: (row) => (isReady(row) ? formatNumber(row.members) : <ComputingTag />),
    },
    { key: "used", title: "Used by", render: (row) => <AudienceUsage audience={row} titles={titles} /> },
    { key: "saved", title: "Saved", render: (row) => <Time at={row.savedAt} /> },
    { key: "actor", title: "By", render: (row) => row.actor },
  ];
  return (
    <Page
      title="Audiences"
      named="Audiences"
      beside={count > 0 && pluralise(count, "audience")}
      actions={<NewAudienceLink primary={count > 0}>New audience</NewAudienceLink>}
    >
      <IncompleteNotice shards={read.data?.missingShards} />
      <Panel flush>
        <ReadResult read={read}>
          {({ audiences }) =>
            audiences.length > 0 ? (
              <Table caption="Audiences" columns={columns} rows={audiences} keyOf={(row) => row.name} />
            ) : (
              <EmptyState
                icon="audience"
                title="No audiences yet"
                action={<NewAudienceLink primary>Create an audience</NewAudienceLink>}
              >
                An audience is a saved condition, such as “on the Pro plan and no login for 14 days”. Customers join and
                leave it automatically. Send it a broadcast, or start a journey when someone joins.
              </EmptyState>
            )
          }
        </ReadResult>
      </Panel>
      <CliEquivalent>sojourn audience list</CliEquivalent>
    </Page>
  );
}
