// The clicks on each of a broadcast's links.
import { type Card, CardHeadingKind, useCards } from "../../api/analytics/dashboards";
import type { GetResultsResponse } from "../../api/analytics/results";
import type { Broadcast } from "../../api/audiences/audiences";
import type { ReadState } from "../../api/core/read";
import { useEmailLinks } from "../../api/messaging/email-links";
import { trackedCount } from "../../api/messaging/tracking";
import { type Column, MutedText, Notice, Panel, ReadResult, Table } from "../../components";
import { groupClicks, type LinkClicks } from "../../document/email-links";
import { formatNumber, formatPercent, pluralise } from "../../format/numbers";
import { toSentence } from "../../format/states";
import { useCan } from "../../routing";
import style from "./broadcasts.module.css";

interface Props {
  workspace: string;
  broadcast: Broadcast;
}

interface LinksTableProps extends Props {
  clicked: readonly LinkClicks[];
  /** The clicks on links that were not counted separately. */
  otherClicks?: number;
}

function LinksTable({ workspace, broadcast: { journey, counts }, clicked, otherClicks = 0 }: LinksTableProps) {
  const links = useEmailLinks(workspace, { journey }).data ?? [];
  const others = otherClicks > 0 ? [{ url: "", label: "Other links", clicks: otherClicks }] : [];
  const tracked = counts ? Number(trackedCount(counts)) : 0;
  const columns: Column<LinkClicks>[] = [
    {
      key: "link",
      title: "Link",
      main: true,
      render: ({ url, label }) => (
        <span className={style.link}>
          {label || url} {label && <MutedText>{url}</MutedText>}
        </span>
      ),
    },
    {
      key: "clicks",
      title: "Clicked",
      number: true,
      render: ({ clicks }) => `${formatNumber(clicks)} (${formatPercent(clicks, tracked)})`,
    },
  ];
  const rows = [...groupClicks(clicked, links), ...others];
  return <Table caption="Clicks by link" columns={columns} rows={rows} keyOf={({ url }) => url} />;
}

const clicksCard = (broadcast: string): Card => ({
  title: "Links",
  type: "bar",
  messages: true,
  metric: "events",
  activities: ["email.clicked"],
  by: "event.url",
  where: { "event.broadcast": broadcast },
});

/** For a broadcast that started before the server counted clicks by link. */
function LinksFromHistory({ workspace, broadcast }: Props) {
  const read = useCards({ workspace, cards: [clicksCard(broadcast.name)] });
  const card = read.data?.result.cards[0];
  const missing = read.data?.result.missingShards.length ?? 0;
  const clicked = (card?.rows ?? [])
    .filter(({ heading }) => heading?.kind !== CardHeadingKind.TOTAL)
    .map(({ heading, cells }) => ({ url: heading?.label ?? "", clicks: cells.at(-1)?.value ?? 0 }));
  return (
    <Panel title="Clicks by link" flush>
      {missing > 0 && (
        <Notice tone="warn">The counts are incomplete: {pluralise(missing, "shard")} unavailable.</Notice>
      )}
      <ReadResult read={read} lines={2}>
        {() =>
          card?.error ? (
            <Notice tone="warn">{toSentence(card.error)}</Notice>
          ) : (
            <LinksTable workspace={workspace} broadcast={broadcast} clicked={clicked} />
          )
        }
      </ReadResult>
    </Panel>
  );
}

export function LinksPanel({ read, ...props }: Props & { read: ReadState<GetResultsResponse> }) {
  const mayReadHistory = useCan("paths.read");
  if (!read.data && !read.error) return null;
  const counted = read.data?.links;
  if (!counted) return mayReadHistory && <LinksFromHistory {...props} />;

  const clicked = counted.links.map(({ url, clicks }) => ({ url, clicks: Number(clicks) }));
  return (
    <Panel title="Clicks by link" flush>
      <LinksTable {...props} clicked={clicked} otherClicks={Number(counted.otherClicks)} />
    </Panel>
  );
}
