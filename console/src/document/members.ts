/** The `to` of an action for an account's members, or for a person's accounts. */
import type { Value } from "./nodes";
import { toStringList, valueAt } from "./values";

const ALL_MEMBERS = "all";
const ACCOUNTS = "accounts";

/** The `to` that the builder writes for each choice. */
export const teamRecipients = {
  roles: { members: ["admin"] },
  members: { members: ALL_MEMBERS },
  accounts: ACCOUNTS,
} satisfies Record<string, Value>;

export type TeamRecipient = keyof typeof teamRecipients;

export const isTeamRecipient = (word: string): word is TeamRecipient => Object.hasOwn(teamRecipients, word);

/** `body` is the map of an email or a signal. */
export function teamRecipientOf(body: Value | undefined): TeamRecipient | undefined {
  if (valueAt(body, ["to"]) === ACCOUNTS) return "accounts";

  const members = valueAt(body, ["to", "members"]);
  if (members === undefined) return undefined;
  return members === ALL_MEMBERS ? "members" : "roles";
}

export const isToMembers = (body: Value | undefined) => valueAt(body, ["to", "members"]) !== undefined;

/** "members with the role admin or owner". Undefined if the action has another kind of recipient. */
export function describeTeamRecipient(body: Value | undefined): string | undefined {
  const recipient = teamRecipientOf(body);
  if (recipient !== "roles") return recipient && { members: "all members", accounts: "their accounts" }[recipient];

  const roles = toStringList(valueAt(body, ["to", "members"]));
  return `members with the role ${roles.join(" or ") || "…"}`;
}

/** The same words for an action's `to` as the server reports it, such as `members: admin, owner`. */
export function describeReportedTeam(to: string): string | undefined {
  const roles = /^members: (.+)/s.exec(to)?.[1];
  if (roles === undefined) return describeTeamRecipient({ to });
  return describeTeamRecipient({ to: { members: roles === ALL_MEMBERS ? roles : roles.split(", ") } });
}

/** Follows the number of times that an action was skipped because it found nobody. */
export const describeEmptyTeam = (recipient: TeamRecipient = "members") =>
  ({ roles: "had no member with the role", members: "had no members", accounts: "had no account" })[recipient];
