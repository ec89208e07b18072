// An account's members, a page at a time.
import { useState } from "react";
import { type AccountMember, Customers, call, useApiQuery, useDebounced } from "../../api";
import {
  type Column,
  EmptyState,
  MutedText,
  Notice,
  Pager,
  Panel,
  ReadResult,
  SearchField,
  Table,
  usePager,
} from "../../components";
import { formatNumber, pluralise } from "../../format/numbers";
import { type Identifier, Link } from "../../routing";

const PAGE_SIZE = 10;
/** The server stops counting the people who found the account full at this number. */
const MAX_COUNTED_UNLISTED = 1_000;

const memberKey = ({ identifiers: [key], accountId }: AccountMember) => `${key?.name}=${key?.value} ${accountId}`;

function MemberLink({ member: { identifiers, name, email } }: { member: AccountMember }) {
  const [key] = identifiers;
  if (!key) return null;
  return (
    <Link to={{ page: "customer", customer: { name: key.name, value: key.value } }}>{name || email || key.value}</Link>
  );
}

const columns: Column<AccountMember>[] = [
  { key: "member", title: "Member", main: true, render: (member) => <MemberLink member={member} /> },
  { key: "email", title: "Email", render: ({ email }) => email || <MutedText>No address</MutedText> },
  { key: "role", title: "Role", render: ({ role }) => role || <MutedText>None</MutedText> },
];

const FullNotice = ({ unlisted }: { unlisted: number }) => (
  <Notice tone="warn">
    <b>This account is full.</b> {formatNumber(unlisted)}
    {unlisted >= MAX_COUNTED_UNLISTED
      ? " or more other people have"
      : unlisted === 1
        ? " other person has"
        : " other people have"}{" "}
    joined it. They are not listed here, and its emails and signals do not reach them.
  </Notice>
);

interface MembersPanelProps {
  workspace: string;
  account: Identifier;
  memberCount: number;
}

export default function MembersPanel({ workspace, account: { name, value }, memberCount }: MembersPanelProps) {
  const [typedRole, setTypedRole] = useState("");
  const role = useDebounced(typedRole.trim());
  const pager = usePager(role);
  const from = pager.token;
  const request = { workspace, account: { name, value }, roles: role === "" ? [] : [role], pageSize: PAGE_SIZE };
  const read = useApiQuery(
    ["account members", workspace, name, value, role, from],
    async (signal) => ({
      from,
      ...(await call(Customers.method.listMembers, { ...request, pageToken: from }, signal)),
    }),
    { every: 15_000, keep: 4 },
  );

  const unlisted = read.data?.unlisted ?? 0;
  const filter = (memberCount > PAGE_SIZE || typedRole !== "") && (
    <SearchField label="Filter by role" value={typedRole} set={setTypedRole} />
  );
  return (
    <>
      {unlisted > 0 && <FullNotice unlisted={unlisted} />}
      <Panel title="Members" flush beside={filter}>
        <ReadResult read={read}>
          {({ members, total, nextPageToken, from: shownFrom }) =>
            total === 0 && from === "" ? (
              <EmptyState title="No matches">No member has this role.</EmptyState>
            ) : (
              <>
                <Table<AccountMember> caption="Members" columns={columns} rows={members} keyOf={memberKey} />
                <Pager pager={pager} next={nextPageToken} loading={shownFrom !== from}>
                  {pluralise(total, "member")}
                  {total > PAGE_SIZE && `, page ${formatNumber(pager.page)}`}
                </Pager>
              </>
            )
          }
        </ReadResult>
      </Panel>
    </>
  );
}
