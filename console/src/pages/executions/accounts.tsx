// The accounts that a person belongs to.
import { type CustomerAccount, Customers, MemberListing, useRead } from "../../api";
import { Panel, ReadResult, Tag } from "../../components";
import { pluralise } from "../../format/numbers";
import { type Identifier, Link } from "../../routing";
import style from "./executions.module.css";

function describeListing({ listing, memberCount }: CustomerAccount): string {
  switch (listing) {
    case MemberListing.ACCOUNT_FULL:
      return "The account has reached its limit of members, so its emails and signals do not reach this person.";
    case MemberListing.PENDING:
      return "Being added to the account’s members";
    default:
      return pluralise(memberCount, "member");
  }
}

function AccountItem({ account }: { account: CustomerAccount }) {
  const { accountId, name, role, listing } = account;
  return (
    <li>
      <Link to={{ page: "customer", customer: { name: "account_id", value: accountId } }}>{name || accountId}</Link>{" "}
      {role !== "" && <Tag tone="quiet">{role}</Tag>}{" "}
      {listing === MemberListing.ACCOUNT_FULL && (
        <Tag tone="warn" icon="warning">
          Account full
        </Tag>
      )}
      <small>{describeListing(account)}</small>
    </li>
  );
}

export default function AccountsPanel({
  workspace,
  customer: { name, value },
}: {
  workspace: string;
  customer: Identifier;
}) {
  const read = useRead(Customers.method.listAccounts, { workspace, customer: { name, value } }, { every: 15_000 });
  return (
    <Panel title="Accounts">
      <ReadResult read={read}>
        {({ accounts }) => (
          <ul className={style.known} aria-label="Accounts">
            {accounts.map((account) => (
              <AccountItem key={account.accountId} account={account} />
            ))}
          </ul>
        )}
      </ReadResult>
    </Panel>
  );
}
