// An upload's figures equal its file: in Path Finder, on a dashboard and in exports.
import { readFile } from "node:fs/promises";
import { afterEach, expect, inject, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { expectTexts, saveScreenshot } from "../support/screens";
import { apiOf, startSojourn } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { runId, send } from "../support/world";

const browser = await sharedBrowser();
const slow = { tags: ["slow"], timeout: 120_000 };
afterEach(releaseAllUsers);

const field = (user: User, label: string) => user.page.getByLabel(label, { exact: true });
const csvFile = (name: string, rows: string[]) => ({
  name,
  mimeType: "text/csv",
  buffer: Buffer.from(rows.join("\n")),
});

async function upload(user: User, workspace: string, name: string, rows: string[]) {
  await user.open(`/w/${workspace}/paths/import`);
  await user.page.getByLabel("Event log").setInputFiles(csvFile(name, rows));
}

async function importAll(user: User, what: string) {
  await user.button(`Import ${what}`).click();
  await user.sees(`${what} imported.`);
}

async function download(user: User, start: Promise<void>) {
  const [file] = await Promise.all([user.page.waitForEvent("download"), start]);
  return { name: file.suggestedFilename(), text: await readFile(await file.path(), "utf8") };
}

/** A log in which everyone takes the first step, and the first `buyers` purchase. */
const log = (first: string, customers: number, buyers: number) => [
  "Case,Activity,Time",
  ...Array.from({ length: customers }, (_, n) => `${first}${n},${first},2026-03-01 09:00`),
  ...Array.from({ length: buyers }, (_, n) => `${first}${n},Purchased,2026-03-02 09:00`),
];

test("two logs that share an activity keep their own figures", slow, async () => {
  const workspace = `two-logs-${runId}`;
  const user = await User.create(browser, inject("console"));
  await upload(user, workspace, "events.csv", log("Visited", 200, 61));
  await importAll(user, "261 events");
  await send(apiOf(inject("server")), [{ who: "live@example.com", type: "Purchased", ago: 0 }], workspace);

  await upload(user, workspace, "events.csv", log("Called", 10, 4));
  await user.sees("same columns as the log “events”, but will be kept apart");
  expect(await field(user, "Path definition").inputValue()).toBe("events_2");
  await saveScreenshot(user, "upload-second-log");
  await importAll(user, "14 events");
  await user.link("Open in Path Finder").click();
  await user.sees(/^10 customers/);
  await user.sees(/\b40(\.0)?%/);

  await user.open(`/w/${workspace}/paths#of=events`);
  await user.sees(/^200 customers/);
  expect(user.errors).toEqual([]);
});

test("on a new server, each month's orders reach the dashboard in their month and currency", slow, async () => {
  const server = await startSojourn("--shards", "1");
  onTestFinished(() => server.stop());
  const user = await User.create(browser, server.page);
  await user.open("/");
  const zone = async () => (await server.api.workspaces.get({ workspace: "default" })).workspace?.timeZone;
  await expect.poll(zone, { timeout: 15_000 }).toBe("Europe/Amsterdam");
  // West of the browser, so that reading the file in the browser's zone would move its orders to the previous month.
  await server.api.workspaces.update({ workspace: "default", settings: { timeZone: "America/New_York" } });

  const headings = "Order,Email,Date,Product,Line total";
  await upload(user, "default", "orders-november.csv", [
    headings,
    "1,ann@example.com,2026-11-01,Mug,$7.80",
    "1,ann@example.com,2026-11-01,Pen,$2.20",
    "2,bo@example.com,2026-11-01,Cap,$5.00",
    "3,cy@example.com,2026-11-02,Cap,¥1500",
    "4,di@example.com,2026-11-03,Cap,€9.00",
  ]);
  for (const total of [/\$15\.00/, /¥1,500/, /€9\.00/]) await user.sees(total);
  expect(await user.page.getByText(/1,524|read as text/).count()).toBe(0);
  await field(user, "Activity name").fill("Order placed");
  await saveScreenshot(user, "upload-currencies");
  await importAll(user, "4 orders");

  // No order has two rows, so only the earlier file shows that they are to be gathered.
  await upload(user, "default", "Verkauf Dezember.csv", [
    headings,
    "5,ann@example.com,2026-12-01,Mug,$20.00",
    "6,bo@example.com,2026-12-01,Pen,$2.00",
  ]);
  await user.sees("Does this one record the same thing?");
  await saveScreenshot(user, "upload-question");
  await user.button("Add it to orders_november, as “Order placed”").click();
  await expect.poll(() => field(user, "Activity name").inputValue(), { timeout: 15_000 }).toBe("Order placed");
  await saveScreenshot(user, "upload-next-month");
  expect(await user.accessibilityViolations()).toEqual([]);
  await importAll(user, "2 orders");

  await upload(user, "default", "orders-january.csv", [headings, "7,ann@example.com,2027-01-01,Mug,$1.00"]);
  expect(await field(user, "Add to").inputValue()).toBe("orders_november");
  expect(await field(user, "Activity name").inputValue()).toBe("Order placed");

  await user.open("/w/default/analytics");
  await user.button("How much revenue did we make each month?").click();
  await user.page.getByRole("dialog").getByRole("button", { name: "Add card" }).click();
  const card = user.page.getByRole("region", { name: /^How much revenue/ });
  await card.getByRole("button", { name: "Table" }).click();
  await expectTexts(card.locator("tbody tr").filter({ hasText: "2026" }), ["Nov 2026 US$15.00", "Dec 2026 US$22.00"]);
  await user.sees("Sum of total for “Order placed”");
  await saveScreenshot(user, "upload-dashboard");

  const ofCard = await download(user, card.getByRole("button", { name: "Export CSV" }).click());
  expect(ofCard.name).toBe("how-much-revenue-did-we-make-each-month.csv");
  const whole = user.page.getByRole("group", { name: "Export the dashboard" });
  const ofDashboard = await download(user, whole.getByRole("button", { name: "Export CSV" }).click());
  expect(ofDashboard.name).toBe("overview.csv");
  expect(ofDashboard.text).toMatch(/\(USD\)\r\n2026-11,15\r\n2026-12,22\r\n/);

  await user.open("/w/default/records/export");
  await field(user, "Table").selectOption("Signals");
  await field(user, "Signal types").fill("Order placed");
  await user.page.getByRole("button", { name: "Export", exact: true }).click();
  await user.sees("Exported 6 rows.");
  expect(user.errors).toEqual([]);
});

test("an import's review counts each state of consent as the customers' pages show it", slow, async () => {
  const workspace = `list-consent-${runId}`;
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${workspace}/customers/import`);
  const answers = ["ann,yes", "bo,yes", "cy,", "di,unsubscribed", "ed,pending", "flo,no"];
  const rows = ["Email,Accepts marketing", ...answers.map((row) => row.replace(",", "@example.com,"))];
  await user.page.getByLabel("Contact list").setInputFiles(csvFile("contacts.csv", rows));
  await user.button("Review").click();
  await user.sees("2 customers will be subscribed.");
  await user.sees("2 customers will be marked “No consent given”");
  await user.sees("1 customer will get no marketing messages until they confirm");
  await user.sees("1 customer will be unsubscribed.");
  await saveScreenshot(user, "import-review-consent");

  await user.page.getByRole("button", { name: "Import", exact: true }).click();
  await user.sees("2 customers subscribed.");
  await user.link("View customers").click();
  await user.page.getByRole("row", { name: /cy@example.com.*No consent/ }).waitFor();
  await user.page.getByRole("row", { name: /di@example.com.*Unsubscribed/ }).waitFor();
});
