// Linking identifiers: the settings, conflicts, and merging and unlinking customers.
import { randomUUID } from "node:crypto";
import { afterEach, beforeAll, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { type Api, apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId } from "../support/world";

const browser = await sharedBrowser();
let api: Api;

beforeAll(() => {
  api = apiOf(inject("server"));
});
afterEach(releaseAllUsers);

function send(workspace: string, type: string, customer: Record<string, string>, attributes = {}) {
  const identifiers = Object.entries(customer).map(([name, value]) => ({ name, value }));
  const encoded = new TextEncoder().encode(JSON.stringify(attributes));
  return api.signals.send({
    workspace,
    signal: { id: randomUUID(), source: "shop", type, identifiers, attributes: encoded },
  });
}

async function visit(workspace: string, path: string) {
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${workspace}/${path}`);
  return user;
}

async function keyOf(workspace: string, name: string, value: string) {
  const { keys } = await api.linking.resolve({ workspace, identifiers: [{ name, value }] });
  return keys[0]?.value;
}

test("an administrator enables identity linking, and later adds an identifier", async () => {
  const workspace = `identity-on-${runId}`;
  const user = await visit(workspace, "settings/identity");
  await user.click(user.button("Link identifiers…"));
  await user.page.getByLabel("Identifiers, strongest first").fill("crm_id, email, visitor");
  await user.page.getByRole("checkbox", { name: "visitor" }).check();
  await user.page.getByLabel("Values to ignore").fill("None@example.com");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Save identifiers"));
  await user.sees("No conflicts");
  await user.click(user.button("Edit…"));
  await user.page.getByLabel("Add identifiers").fill("phone");
  await user.click(user.button("Save identifiers"));
  await user.page.getByRole("cell", { name: "phone" }).waitFor();
  expect((await api.linking.getSettings({ workspace })).settings).toMatchObject({
    names: ["crm_id", "email", "visitor", "phone"],
    shared: ["visitor"],
    ignored: [{ name: "email", value: "none@example.com" }],
  });
  expect(user.errors).toEqual([]);
});

test("a support person resolves a conflict by merging, and unlinks a reassigned number", async () => {
  const workspace = `identity-merge-${runId}`;
  await api.linking.putSettings({ workspace, settings: { names: ["crm_id", "email", "phone"] }, actor: "test" });
  const stages = "[{ stage: new, transitions: [{ to: done, on: shop.paid }] }, { stage: done, end: converted }]";
  await publish(
    api,
    `journey: hello\ntitle: First order\nentry: [{ on: shop.signup }]\nstages: ${stages}\n`,
    "Ada",
    workspace,
  );
  await send(workspace, "shop.signup", { crm_id: "7", email: "ada@example.com", phone: "555" }, { city: "Delft" });
  await send(workspace, "shop.signup", { crm_id: "8", email: "ada@example.com" }, { city: "Leiden" });

  const user = await visit(workspace, "settings/identity");
  await user.sees(/crm_id:8 and crm_id:7 are different people/);
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.link("crm_id=8"));
  await user.sees("Not linked to this customer, because of a conflict: email=ada@example.com");
  await user.click(user.button("Review…"));
  await user.click(user.button("Merge with email=ada@example.com"));
  await user.sees(/Leiden.* replaces .*Delft/);
  await user.sees("First order: one entry ends as merged, and another continues.");
  expect(await keyOf(workspace, "crm_id", "7")).toBe("7");
  await user.page.getByLabel("Reason").fill("Duplicate in the CRM");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Merge customers"));
  await user.sees(/Linked to crm_id=8 by Kim \(Duplicate in the CRM\)/);
  await user.sees(/Linked to crm_id=7 by shop\.signup from shop/);
  expect(await keyOf(workspace, "phone", "555")).toBe("8");
  expect(await user.accessibilityViolations()).toEqual([]);

  await user.click(user.button("Unlink phone=555"));
  await user.page.getByLabel("Reason").fill("Number reassigned");
  await user.click(user.button("Unlink identifier"));
  await user.page.getByRole("dialog", { name: "Unlink phone=555?" }).waitFor({ state: "detached" });
  await user.click(user.button("Close"));
  await user.page.getByLabel("Technical detail").check();
  await user.sees(/Unlinked phone=555 .*Number reassigned/);
  expect(await keyOf(workspace, "phone", "555")).toBe("555");
  expect(user.errors).toEqual([]);
});
