import { expect, test } from "vitest";
import { actionLabel } from "./labels";
import { describeReportedTeam } from "./members";
import type { Value } from "./nodes";

test.each<[Value, string]>([
  [
    { email: { to: { members: ["admin", "owner"] }, subject: "Hi" } },
    "Email to members with the role admin or owner: Hi",
  ],
  [{ email: { to: { members: "admin" } } }, "Send email to members with the role admin"],
  [{ signal: { to: { members: "all" }, type: "a.b" } }, "Signal to all members: a.b"],
  [{ signal: { to: "accounts", type: "a.b" } }, "Signal to their accounts: a.b"],
  [{ signal: { to: { members: "all" }, type: "email.unsubscribed" } }, "Signal to all members: email.unsubscribed"],
  [{ webhook: { to: "accounts" } }, "Webhook: accounts"],
])("the action %j is labelled “%s”", (action, label) => expect(actionLabel(action)).toBe(label));

test.each([
  ["members: admin, owner", "members with the role admin or owner"],
  ["members: all", "all members"],
  ["accounts", "their accounts"],
  ["email=ada@example.com", undefined],
])("the reported recipient “%s” reads as %j", (to, words) => expect(describeReportedTeam(to)).toBe(words));
