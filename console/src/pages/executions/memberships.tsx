// The audiences that a customer is in, or is due to join.
import { type Identifier, Link } from "../../routing";
import type { AudienceMembership } from "../../api";
import { useAudienceTitles } from "../../api/audiences/audience-list";
import { Panel, Tag } from "../../components";
import { formatTimePhrase, formatDateTime } from "../../format/times";
import style from "./executions.module.css";

interface Props {
  workspace: string;
  customer: Identifier;
  memberships: readonly AudienceMembership[];
}

function describeMembershipTimes({ member, since, changesAt, settling }: AudienceMembership): string {
  const last = member ? `Since ${formatDateTime(since)}.` : settling && `Left ${formatTimePhrase(since)}.`;
  const next = changesAt !== undefined && `Due to ${member ? "leave" : "join"} ${formatTimePhrase(changesAt)}.`;
  return [last, next].filter(Boolean).join(" ");
}

export function MembershipsPanel({ workspace, customer, memberships }: Props) {
  const titleOf = useAudienceTitles(workspace);
  const shown = memberships
    .filter((one) => describeMembershipTimes(one) !== "")
    .toSorted((a, b) => Number(b.member) - Number(a.member));
  if (shown.length === 0) return null;
  return (
    <Panel title="Audiences">
      <ul className={style.known}>
        {shown.map((one) => (
          <li key={one.audience}>
            <Link to={{ page: "audience", name: one.audience, customer: `${customer.name}=${customer.value}` }}>
              {titleOf(one.audience)}
            </Link>{" "}
            <Tag tone={one.member ? "good" : "quiet"}>{one.member ? "Member" : "Not a member"}</Tag>
            <small>{describeMembershipTimes(one)}</small>
          </li>
        ))}
      </ul>
    </Panel>
  );
}
