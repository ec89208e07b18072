// The test steps that give a test customer members or an account, without which a step for them is skipped.
import { type Value, textOf, toStringList, valueAt } from "../../document";
import { allActionPaths } from "../../document/actions";
import { isToMembers, teamRecipientOf } from "../../document/members";
import { listOf } from "../../document/values";
import type { JourneyTest, JourneyTestStep } from "./trial";

const JOINED_SIGNAL = "test.member.joined";

const messageBodies = (journey: Value) =>
  allActionPaths(journey).flatMap((path) => ["email", "signal"].map((kind) => valueAt(journey, [...path, kind])));

/** Whether the journey's customers are accounts, as far as its actions show. */
export const writesToMembers = (journey: Value) => messageBodies(journey).some(isToMembers);

/** The steps to offer, with their labels. There is one for each role that the journey names. */
export function teamSteps(journey: Value, { customer, steps }: JourneyTest): [string, JourneyTestStep][] {
  const bodies = messageBodies(journey);
  const number = steps.filter((step) => step["member_of"] !== undefined).length + 1;
  const accountId = customer["account_id"];
  if (accountId === undefined) {
    const step = { signal: JOINED_SIGNAL, member_of: [{ account_id: `account-${number}` }] };
    return bodies.some((body) => teamRecipientOf(body) === "accounts") ? [["Join an account", step]] : [];
  }

  const roles = bodies.flatMap((body) =>
    teamRecipientOf(body) === "members" ? "" : toStringList(valueAt(body, ["to", "members"])),
  );
  return [...new Set(roles)].map((role) => [
    role === "" ? "Add a member" : `Add a member with the role ${role}`,
    {
      signal: JOINED_SIGNAL,
      customer: { email: `member${number}@example.com` },
      member_of: [{ account_id: accountId, ...(role !== "" && { role }) }],
    },
  ]);
}

/** "member1@example.com joins acme as admin", for each membership in a step. */
export function describeMemberships(step: JourneyTestStep): string[] {
  const who = textOf(valueAt(step, ["customer", "email"])) || "The customer";
  return listOf(step["member_of"]).map((entry) => {
    const account = textOf(valueAt(entry, ["account_id"]));
    const role = textOf(valueAt(entry, ["role"]));
    return valueAt(entry, ["left"]) === true
      ? `${who} leaves ${account}`
      : `${who} joins ${account}${role && ` as ${role}`}`;
  });
}
