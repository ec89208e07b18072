// Uploading an event log, correcting its columns, and opening it in Path Finder.
import { gzipSync } from "node:zlib";
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { expectFitsPhone, saveScreenshot } from "../support/screens";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { runId } from "../support/world";

const browser = await sharedBrowser();
afterEach(releaseAllUsers);

async function upload(workspace: string, name: string, buffer: Buffer) {
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${workspace}/paths/import`);
  await user.page.getByLabel("Event log").setInputFiles({ name, mimeType: "application/octet-stream", buffer });
  return user;
}

const field = (user: User, label: string) => user.page.getByLabel(label, { exact: true });

test("an event log is previewed, corrected, imported without duplicates and opened in Path Finder", async () => {
  const rows = Array.from({ length: 400 }, (_, n) => [
    `u${n};open;Заказ;01/03/2026 09:00`,
    `u${n};open;${n % 4 === 0 ? "Pro+" : "Pro"};02/03/2026 09:00`,
  ]);
  const file = gzipSync(["User;Status;Plan;Time", ...rows.flat(), "NULL;open;Pro;02/03/2026 09:00"].join("\n"));
  const user = await upload(`upload-${runId}`, "Plans 2026.csv.gz", file);
  await user.sees("801 rows left out");
  expect(await field(user, "Customer").inputValue()).toBe("User");
  await field(user, "Date order").selectOption("Day first");
  await field(user, "Activity").selectOption("Plan");
  await user.sees("enter “NULL” under Missing values");
  await field(user, "Missing values").fill("NULL");
  await user.sees("800 events · 400 customers · 3 activities");
  await user.page.getByRole("row", { name: "u0 Заказ 1 Mar 2026, 09:00:00" }).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);

  await user.click(user.button("Import 800 events"));
  await user.sees("800 events imported.");
  await user.sees("1 rejected row");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Upload another file"));
  await field(user, "Event log").setInputFiles({
    name: "Plans 2026.csv.gz",
    mimeType: "application/gzip",
    buffer: file,
  });
  await field(user, "Date order").selectOption("Day first");
  await field(user, "Activity").selectOption("Plan");
  await field(user, "Missing values").fill("NULL");
  await user.click(user.button("Import 800 events"));
  await user.sees("0 events imported. 800 skipped as already imported.");

  await user.click(user.link("Open in Path Finder"));
  await user.sees("Pro+");
  await user.sees("Заказ");
  expect(user.page.url()).toContain("of=plans_2026");
  expect(user.errors).toEqual([]);
});

test("a plain list of orders is imported under one activity, and a refund with an identical row also counts", async () => {
  const workspace = `upload-orders-${runId}`;
  const rows = [
    "Order ID,Email,Date,Channel,Total",
    "1,ann@example.com,2026-03-01,web,20.50",
    "2,ann@example.com,2026-03-09,shop,8.00",
  ];
  const user = await upload(workspace, "orders-2026.csv", Buffer.from(rows.join("\n")));
  await user.sees("2 events · 1 customer · 1 activity");
  await field(user, "Activity name").fill("Order placed");
  await user.page.getByRole("row", { name: "ann@example.com Order placed 9 Mar 2026" }).waitFor();
  await saveScreenshot(user, "log-import-orders");
  await user.click(user.button("Import 2 events"));
  await user.sees("2 events imported.");

  await user.click(user.button("Upload another file"));
  const buffer = Buffer.from(rows.slice(0, 2).join("\n"));
  await user.page.getByLabel("Event log").setInputFiles({ name: "refunds.csv", mimeType: "text/csv", buffer });
  await user.click(user.button("Keep it apart"));
  await user.click(user.button("Import 1 event"));
  await user.click(user.button("Import as separate events"));
  await user.sees("will count as separate events");
  await user.click(user.button("Import 1 event"));
  await user.sees(/^1 event imported.$/);
  const { types } = await apiOf(inject("server")).catalogue.listTypes({ workspace });
  expect(types.map(({ type }) => type).toSorted()).toEqual(["Order_placed", "refunds"]);
  expect(user.errors).toEqual([]);
});

test("the log import recognises a table with a date column per stage, and explains why a file is unreadable", async () => {
  const deals = "Record ID,Score,Date entered New,Date entered Won\n1,1.10,2026-03-01,2026-03-20\n2,2.5,2026-03-02,\n";
  const user = await upload(`upload-deals-${runId}`, "deals.csv", Buffer.from(deals));
  await user.sees("3 events · 2 customers · 2 activities");
  await user.page.getByRole("checkbox", { name: /Date entered Won/ }).uncheck();
  await user.sees("2 events · 2 customers · 1 activity");
  await user.page.getByRole("group", { name: "Read as numbers" }).getByRole("checkbox", { name: /Score/ }).uncheck();
  await saveScreenshot(user, "log-import");
  await expectFitsPhone(user, "log-import");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Import 2 events"));
  await user.sees("2 events imported.");
  const { types } = await apiOf(inject("server")).catalogue.listTypes({ workspace: `upload-deals-${runId}` });
  expect(types[0]?.data.find(({ path }) => path === "Score")?.kind).toBe("text");
  await user.click(user.button("Upload another file"));

  const buffer = Buffer.from([0xd0, 0xcf, 0x11, 0xe0, 0xa1, 0xb1]);
  await user.page.getByLabel("Event log").setInputFiles({ name: "old.xls", mimeType: "application/x", buffer });
  await user.sees("save it as .xlsx");
  expect(user.errors).toEqual([]);
});

test("the log import asks what an ambiguous consent column means, and records its opt-outs", async () => {
  const workspace = `upload-consent-${runId}`;
  const rows = [
    "Email,Activity,Time,Consent,Phone,SMS opt-out",
    "ann@example.com,Order,2026-03-01,yes,+15005550006,yes",
    "bo@example.com,Order,some day,paused,,",
  ];
  const user = await upload(workspace, "orders.csv", Buffer.from(rows.join("\n")));
  await field(user, "Meaning of “paused”").selectOption("Must not be contacted");
  await user.sees(/stops messages for 1 row/);
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Import 1 event"));
  await user.sees("1 event imported.");
  await user.navigateTo("Customers", "Suppression list");
  await user.sees("+15005550006");
  await user.open(`/w/${workspace}/customers`);
  await user.page.getByRole("row", { name: /bo@example.com.*Unsubscribed/ }).waitFor();
  expect(user.errors).toEqual([]);
});
