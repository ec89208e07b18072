// An audience's members, a page at a time, and the file that has all of them.
import { useState } from "react";
import { Link } from "../../routing";
import { toApiError, useApiQuery } from "../../api";
import { type Audience, type AudienceCustomer, listMembers } from "../../api/audiences/audiences";
import {
  Checkbox,
  type Column,
  EmptyState,
  Pager,
  Panel,
  MutedText,
  SaveTable,
  ReadResult,
  Table,
  Time,
  usePager,
} from "../../components";
import { startDownload } from "../../api/customers/start-download";
import { fetchContactList } from "../../api/customers/contact-list";
import { describeConsent, describeMissingConsent } from "../../api/messaging/suppressions";
import type { Cell } from "../../components/csv";
import { OperationError } from "../../format/api-error";
import { formatMoney } from "../../format/money";
import { toDate } from "../../format/times";
import style from "./audiences.module.css";

const pageSize = 50;

const CustomerLink = ({
  member: {
    identifiers: [key],
  },
}: {
  member: AudienceCustomer;
}) => key && <Link to={{ page: "customer", customer: { name: key.name, value: key.value } }}>{key.value}</Link>;

export const customerKey = ({ identifiers: [key] }: AudienceCustomer) => `${key?.name}=${key?.value}`;

function consentLabel({ consent }: AudienceCustomer, otherwise: string = describeConsent(consent).label): string {
  if (!consent) return "Unknown";
  if (consent.unsubscribedAt !== undefined && !consent.phoneOnly) return describeConsent(consent).label;
  if (consent.blocks.length > 0) return "Suppressed";
  return consent.phoneOnly ? "No texts" : otherwise;
}

/** The headings and rows of the file, with a column for each attribute. */
async function fetchMemberExportRows(workspace: string, name: string): Promise<Cell[][]> {
  await startDownload(workspace, "AUDIENCE_MEMBERS", name);
  const { items } = await listMembers(workspace, name, { most: Number.POSITIVE_INFINITY, attributes: true }).catch(
    (error: unknown) => Promise.reject(new OperationError(toApiError(error))),
  );
  const attributes = [...new Set(items.flatMap((member) => Object.keys(member.attributes)))].toSorted();
  const rows = items.map((member) => {
    const [key, ...others] = member.identifiers;
    const values = new Map(Object.entries(member.attributes));
    return [
      key?.value,
      key?.name,
      others.map((one) => `${one.name}=${one.value}`).join("; "),
      member.since === undefined ? undefined : toDate(member.since),
      // Spreadsheets and scripts filter the file by this value.
      consentLabel(member, "Not unsubscribed"),
      ...attributes.map((attribute) => values.get(attribute)),
    ];
  });
  return [["Customer", "Identifier", "Other identifiers", "Joined (UTC)", "Consent", ...attributes], ...rows];
}

function MemberExport({ workspace, name }: { workspace: string; name: string }) {
  const [asContactList, setAsContactList] = useState(false);
  const fetchRows = asContactList ? fetchContactList : fetchMemberExportRows;
  return (
    <div className={style.export}>
      <Checkbox
        label="Export with tags and topics"
        checked={asContactList}
        onChange={({ target }) => setAsContactList(target.checked)}
      />
      <SaveTable file={name} importable={asContactList} cells={() => fetchRows(workspace, name)} />
    </div>
  );
}

interface MembersPanelProps {
  workspace: string;
  audience: Audience;
}

export function MembersPanel({ workspace, audience: { name, revision, members } }: MembersPanelProps) {
  // A page token expires when the audience is edited.
  const pager = usePager(String(revision));
  const from = pager.token;
  // Listing can scan every customer, so it is repeated only when the count changes, and only for a list of one page.
  const read = useApiQuery(
    ["members", workspace, name, String(revision), from, String(members > pageSize || members)],
    async (signal) => ({ from, ...(await listMembers(workspace, name, { most: pageSize, from, signal })) }),
    { every: false, keep: 4 },
  );
  const columns: Column<AudienceCustomer>[] = [
    { key: "customer", title: "Customer", main: true, render: (row) => <CustomerLink member={row} /> },
    { key: "name", title: "Name", render: (row) => row.name },
    {
      key: "spent",
      title: "Spent",
      number: true,
      render: ({ spent, currency }) => (spent === undefined ? "–" : formatMoney({ amount: spent, currency })),
    },
    { key: "joined", title: "Joined", render: ({ since }) => since !== undefined && <Time at={since} /> },
    {
      key: "leaves",
      title: "Due to leave",
      render: ({ leavesAt }) => leavesAt !== undefined && <Time at={leavesAt} />,
    },
    {
      key: "consent",
      title: "Consent",
      render: (row) => <MutedText>{describeMissingConsent(row.consent?.state)?.label ?? consentLabel(row)}</MutedText>,
    },
  ];
  const hasValues: Record<string, boolean | undefined> = {
    spent: read.data?.items.some(({ spent }) => spent !== undefined),
    leaves: read.data?.items.some(({ leavesAt }) => leavesAt !== undefined),
  };
  const shownColumns = columns.filter(({ key }) => hasValues[key] !== false);
  const isEmpty = read.data?.items.length === 0 && from === "";
  return (
    <Panel title="Members" flush beside={!isEmpty && <MemberExport workspace={workspace} name={name} />}>
      <ReadResult read={read}>
        {(page) =>
          isEmpty ? (
            <EmptyState title="No members">Customers join as soon as they meet the condition.</EmptyState>
          ) : (
            <>
              <Table caption="Members" columns={shownColumns} rows={page.items} keyOf={customerKey} />
              <Pager pager={pager} next={page.next} loading={page.from !== from} />
            </>
          )
        }
      </ReadResult>
    </Panel>
  );
}
