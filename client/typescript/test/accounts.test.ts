// Sending and listing memberships of accounts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RefusedError } from "sojourn-client";
import type { Customer, MemberOf } from "sojourn-client";
import { rejection, sojourn, until } from "./support.js";

const change = (customer: Customer, ...memberOf: MemberOf[]) => sojourn.send("team.changed", { customer, memberOf });

const rolesOf = async (customer: Customer) =>
  (await sojourn.accounts(customer)).map(({ accountId, role }) => `${accountId} ${role}`);

const membersOfAcme = async (roles: string[] = []) =>
  (await sojourn.members("acme", { roles })).map(({ customer }) => customer);

test("people join, change their role and leave", async () => {
  const ada = { user_id: "ada" };
  const ben = { user_id: "ben" };
  await change(ada, { accountId: "acme", role: "member" }, { accountId: 17 });
  await change(ben, { accountId: "acme", role: "member" });
  await change(ada, { accountId: "acme", role: "admin" });

  assert.deepEqual(await rolesOf(ada), ["17 undefined", "acme admin"]);
  await until(async () => (await membersOfAcme()).length === 2 && (await membersOfAcme(["admin"])).length > 0);
  assert.deepEqual(await membersOfAcme(["admin"]), [ada]);

  await change(ada, { accountId: "acme", left: true });
  assert.deepEqual(await rolesOf(ada), ["17 undefined"]);
  assert.deepEqual(await membersOfAcme(), [ben]);
});

test("strangers have empty lists, and mistakes are errors", async () => {
  assert.deepEqual([await sojourn.accounts({ user_id: "nobody" }), await sojourn.members("nothing")], [[], []]);
  await assert.rejects(sojourn.accounts({ user_id: 1, email: "ada@example.com" }), /exactly one identifier/);
  const twice = change({ user_id: "cy" }, { accountId: "a" }, { accountId: "a", left: true });
  assert.match((await rejection(twice, RefusedError)).message, /listed twice/);
});
