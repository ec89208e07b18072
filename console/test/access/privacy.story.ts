// Exporting and erasing a customer. The server is its own, because a purge rewrites all of its files.
import { readFile } from "node:fs/promises";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { saveScreenshot } from "../support/screens";
import { sharedBrowser } from "../support/browser";
import { type Sojourn, startSojourn } from "../support/server";
import { releaseAllUsers, User } from "../support/user";

const browser = await sharedBrowser();
let server: Sojourn;

beforeAll(async () => {
  server = await startSojourn("--shards", "2");
});
afterEach(releaseAllUsers);
afterAll(() => server.stop());

test("an administrator exports a customer, erases them and gets a receipt", async () => {
  const { api } = server;
  await api.linking.putSettings({ settings: { names: ["crm_id", "email"] }, actor: "test" });
  const identifiers = [
    { name: "crm_id", value: "7" },
    { name: "email", value: "ada@example.com" },
  ];
  const attributes = new TextEncoder().encode(JSON.stringify({ city: "Delft" }));
  await api.signals.send({ signal: { id: "1", source: "shop", type: "shop.signup", identifiers, attributes } });

  const user = await User.create(browser, server.page);
  await user.open("/w/default/customers#email=ada%40example.com");
  await user.pick("More actions", "Personal data…");
  const downloading = user.page.waitForEvent("download");
  await user.click(user.button("Export"));
  const lines = (await readFile(await (await downloading).path(), "utf8")).trim().split("\n");
  expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject([
    { kind: "customer", attributes: { city: "Delft" } },
    { kind: "signal", type: "shop.signup" },
  ]);

  await user.click(user.button("Erase…"));
  await user.sees(/crm_id=7 and email=ada@example\.com/);
  await user.sees(/Erase crm_id=7 \(identifier crm_id\)/);
  await user.page.getByLabel("Reason").fill("Ticket 4711");
  await user.page.getByLabel("Purge the servers’ files now").check();
  expect(await user.button("Erase customer").isDisabled()).toBe(true);
  await user.page.getByLabel("Type crm_id=7 to confirm").fill("crm_id=7");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Erase customer"));

  const receipt = user.page.getByRole("dialog", { name: /^Receipt/ });
  await receipt.getByText("Complete", { exact: true }).waitFor({ timeout: 60_000 });
  await receipt.getByText("2 identifiers, 0 executions and 1 signal").waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Close"));
  await user.page.getByRole("row", { name: /Ticket 4711/ }).waitFor();
  await user.open("/w/default/customers#crm_id=7");
  await user.sees("Customer crm_id=7 not found");
}, 120_000);

test("a privacy search finds records by email address, and erasure keeps records that only mention the address", async () => {
  for (const field of ["work_email", "landlord_email", "owner_email"]) {
    const identifiers = [{ name: "order", value: field.replace("_email", "") }];
    const attributes = new TextEncoder().encode(JSON.stringify({ [field]: "bo@example.com" }));
    await server.api.signals.send({
      signal: { id: field, source: "shop", type: "shop.order", identifiers, attributes },
    });
  }
  const user = await User.create(browser, server.page);
  await user.open("/w/default/settings/protection");
  await user.page.getByLabel("Email address or identifier").fill("bo@example.com");
  await user.click(user.button("Continue"));
  await user.click(user.button("Export"));
  await user.sees(/Left out order=landlord/);
  await user.click(user.button("Include uncertain records"));
  await user.sees(/Exported order=landlord/);
  await user.click(user.button("Erase…"));
  await user.sees(/Keep order=landlord/);
  await user.page.getByLabel("Also erase the records").check();
  await user.sees(/Erase order=landlord/);
  await user.page.getByLabel("Reason").fill("Ticket 4712");
  await user.page.getByLabel("Type email=bo@example.com to confirm").fill("email=bo@example.com");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Erase customer"));
  await user.sees("3 identifiers, 0 executions and 2 signals");
  await user.open("/w/default/customers#order=owner");
  await user.sees("bo@example.com");
});

test("an administrator erases the people in a file, sets a retention period and restricts downloads", async () => {
  const identifiers = [{ name: "email", value: "di@example.com" }];
  const attributes = new TextEncoder().encode(JSON.stringify({ city: "Gent" }));
  await server.api.signals.send({ signal: { id: "di", source: "shop", type: "shop.signup", identifiers, attributes } });
  const user = await User.create(browser, server.page);
  await user.open("/w/default/settings/protection");
  await user.click(user.button("Erase from a file…"));
  const buffer = Buffer.from("Name;E-Mail\nDi;di@example.com\nEd;ed@example.com\nFlo;none\n");
  await user.page.getByLabel("File", { exact: true }).setInputFiles({ name: "a.csv", mimeType: "text/csv", buffer });
  await user.page.getByLabel("Reason").fill("Ticket 4712");
  expect(await user.button("Erase customers").isDisabled()).toBe(true);
  await user.click(user.button(/^Dry run$/));
  await user.sees(/1 row will be erased.*2 rows need attention/);
  expect(await user.accessibilityViolations()).toEqual([]);
  // This record arrives after the dry run, so nobody has reviewed it.
  const order = [{ name: "order", value: "late" }, ...identifiers];
  await server.api.signals.send({
    signal: { id: "late", source: "shop", type: "shop.order", identifiers: order, attributes },
  });
  await user.click(user.button("Erase customers"));
  await user.page.getByRole("row", { name: /di@example\.com Erased/ }).waitFor();
  await user.open("/w/default/customers#order=late");
  await user.sees("Gent");

  await user.open("/w/default/settings/protection");
  await user.page.getByLabel("Days without activity").fill("730");
  await user.click(user.page.getByRole("button", { name: "Dry run…" }).first());
  await user.sees(/0 customers would be erased now/);
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Apply retention period"));
  await user.sees(/Customers are erased after 730 days without activity/);
  await user.page.getByLabel("Days of history to keep").fill("3");
  await user.click(user.page.getByRole("button", { name: "Dry run…" }).last());
  await user.sees(/0 signals and 0 ended records would be deleted now/);
  await user.sees(/the deduplication window/);
  await saveScreenshot(user, "history-retention-dry-run");
  await user.click(user.button("Delete old history"));
  await user.sees(/Signals and ended records are deleted after 3 days/);
  await saveScreenshot(user, "history-retention");
  await user.click(user.button("Restrict downloads…"));
  await user.click(user.page.getByRole("dialog").getByRole("button", { name: "Restrict downloads" }));
  await user.sees(/Only administrators and profiles with the permission/);
  expect(await user.accessibilityViolations()).toEqual([]);
}, 60_000);
