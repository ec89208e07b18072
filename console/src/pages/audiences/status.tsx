// An audience's state, and what uses it.
import { Link } from "../../routing";
import { type Audience, AudienceState } from "../../api/audiences/audiences";
import type { Titles } from "../../api/journeys/titles";
import { Notice, Quiet, Tag } from "../../components";
import { many } from "../../format/numbers";
import style from "./audiences.module.css";

export const isReady = ({ state }: Audience) => state === AudienceState.READY;

export const Computing = () => (
  <Tag tone="accent" icon="clock">
    Computing
  </Tag>
);

export const Incomplete = ({ shards = [] }: { shards: readonly number[] | undefined }) =>
  shards.length > 0 && (
    <Notice tone="warn">Members cannot be counted: {many(shards.length, "shard")} unavailable.</Notice>
  );

export function UsedBy({ audience: { journeys, broadcast }, titles }: { audience: Audience; titles: Titles }) {
  if (journeys.length === 0 && broadcast === "") return <Quiet>Not in use</Quiet>;
  return (
    <span className={style.cell}>
      {journeys.map((name) => (
        <Link key={name} to={{ page: "journey", name }}>
          {titles.journey(name)}
        </Link>
      ))}
      {broadcast !== "" && <Link to={{ page: "broadcasts", name: broadcast }}>Broadcast {broadcast}</Link>}
    </span>
  );
}
