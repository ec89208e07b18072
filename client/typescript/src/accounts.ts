// A person's accounts and an account's members, and their conversion from JSON.

import type * as wire from "./wire.js";

/** An account that a customer belongs to. */
export interface Account {
  accountId: string;
  name: string | undefined;
  /** The customer's role in the account. */
  role: string | undefined;
  memberCount: number;
  /** Whether the account's actions reach the customer. It is false for a moment after they join, and while it is full. */
  listed: boolean;
  /** The account as the JSON API returned it. */
  raw: Record<string, unknown>;
}

/** A customer who belongs to an account. */
export interface Member {
  /** The member's customer key. */
  customer: Record<string, string>;
  name: string | undefined;
  email: string | undefined;
  role: string | undefined;
  /** The member as the JSON API returned them, including their other identifiers. */
  raw: Record<string, unknown>;
}

export function toAccount(account: wire.CustomerAccount): Account {
  return {
    accountId: account.account_id,
    name: account.name || undefined,
    role: account.role || undefined,
    memberCount: account.member_count,
    listed: account.listing === "MEMBER_LISTING_LISTED",
    raw: { ...account },
  };
}

export function toMember(member: wire.AccountMember): Member {
  const [key] = member.identifiers;
  return {
    customer: key ? { [key.name]: key.value } : {},
    name: member.name || undefined,
    email: member.email || undefined,
    role: member.role || undefined,
    raw: { ...member },
  };
}
