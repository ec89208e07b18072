// An audience's state, and what uses it.
import { Link } from "../../routing";
import { type Audience, AudienceState } from "../../api/audiences/audiences";
import type { TitleLookup } from "../../api/journeys/titles";
import { Notice, MutedText, Tag } from "../../components";
import { pluralise } from "../../format/numbers";
import style from "./audiences.module.css";

export const isReady = ({ state }: Audience) => state === AudienceState.READY;

export const ComputingTag = () => (
  <Tag tone="accent" icon="clock">
    Computing
  </Tag>
);

export const IncompleteNotice = ({ shards = [] }: { shards: readonly number[] | undefined }) =>
  shards.length > 0 && (
    <Notice tone="warn">Members cannot be counted: {pluralise(shards.length, "shard")} unavailable.</Notice>
  );

export function AudienceUsage({
  audience: { journeys, broadcast },
  titles,
}: {
  audience: Audience;
  titles: TitleLookup;
}) {
  if (journeys.length === 0 && broadcast === "") return <MutedText>Not in use</MutedText>;
  return (
    <span className={style.cell}>
      {journeys.map((name) => (
        <Link key={name} to={{ page: "journey", name }}>
          {titles.journey(name)}
        </Link>
      ))}
      {broadcast !== "" && (
        <Link to={{ page: "broadcasts", name: broadcast }}>Broadcast “{titles.broadcast(broadcast)}”</Link>
      )}
    </span>
  );
}
