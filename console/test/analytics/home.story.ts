// Home by day and by week, its checklist, and alerts.
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { enterText } from "../support/picker";
import { type Sojourn, startReceiver, startSojourn } from "../support/server";
import { releaseAllUsers, User } from "../support/user";

const browser = await sharedBrowser();
let server: Sojourn;

const hour = 3_600_000;
const week = 168 * hour;
/**
 * The time since the start of the week, at a UTC offset in hours. 5 January 1970, 96 hours after the epoch, was a
 * Monday.
 */
const timeSinceWeekStart = (offset: number) => (Date.now() + (offset - 96) * hour) % week;
/** A zone far from the server's, without daylight saving time, in which no week starts during the test. */
const [timeZone, offset] =
  (timeSinceWeekStart(14) + hour) % week > 2 * hour ? ["Pacific/Kiritimati", 14] : ["Pacific/Pago_Pago", -11];
const monday = Math.round((Date.now() - timeSinceWeekStart(offset)) / hour) * hour;

const journeys = [
  `
journey: sale
entry: [{ on: sale.opened }]
deadline: { after: 7d, move: lost }
stages:
  - { stage: open, transitions: [{ to: won, on: sale.won }, { to: lost, on: sale.lost }] }
  - { stage: won, end: converted }
  - { stage: lost, end: lost }
`,
  `
journey: trial
entry: [{ on: trial.started }]
deadline: { after: 30m, move: paid }
stages:
  - { stage: waiting, stalled_after: 1s, transitions: [{ to: paid, on: trial.paid }] }
  - { stage: paid, end: converted }
`,
];
const definition = `
paths: visits
stages: [{ stage: bought, on: web.bought }]
touchpoints: ["web.*"]
ends: { at: [bought], after: 7d }
`;

function send(type: string, names: readonly string[], time?: number) {
  const signals = names.map((value) => ({
    id: type,
    source: "shop",
    type,
    time: time === undefined ? undefined : BigInt(time) * 1000n,
    identifiers: [{ name: "id", value }],
  }));
  return server.api.signals.sendBatch({ signals });
}

const numberedNames = (prefix: string, count: number) => Array.from({ length: count }, (_, n) => `${prefix}${n}`);

beforeAll(async () => {
  server = await startSojourn("--shards", "2");
  for (const text of journeys) await server.api.journeys.publish({ text, actor: "Kim" });
  await server.api.paths.publishDefinition({ text: definition, actor: "Kim" });
  for (const type of ["sale.opened", "web.seen"]) {
    await send(type, numberedNames("early", 4), monday - week);
    await send(type, numberedNames("late", 3), monday - 1);
    await send(type, numberedNames("new", 5), monday);
  }
  await send("sale.won", ["early0", "new0"]);
  await send("sale.lost", ["late0"]);
  await send("web.bought", ["new0", "new1"]);
  await send("trial.started", numberedNames("trial", 3));
}, 120_000);
afterEach(releaseAllUsers);
afterAll(() => server.stop());

async function saveScreenshot({ page }: User, name: string) {
  if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, `${name}.png`), fullPage: true });
}

test("clicking any weekly number on Home lists exactly the records that it counts", async () => {
  const user = await User.create(browser, server.page);
  const { page } = user;
  await user.open("/w/default/#period=week");
  await page.evaluate((zone) => localStorage.setItem("timeZone", zone), timeZone);
  await page.reload();
  await user.sees(`(${timeZone})`);
  await user.link(/exited visits this week/).waitFor();
  await user.link(/ overdue$/).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await saveScreenshot(user, "home");

  const links = page.locator('main a[href*="/executions#"], main a[href*="/records#"]');
  const names = await links.evaluateAll((all) => all.map((link) => link.getAttribute("aria-label") ?? ""));
  const numbers = names.filter((name) => /^\d+ /.test(name));
  // The chart's points for the last two weeks.
  const points = names.filter((name) => /^(Entered|Exited|Converted),/.test(name)).filter((_, at) => at % 12 >= 10);
  expect([numbers.length, points.length]).toEqual([18, 6]);
  const listed = new Map<string, string[]>();
  const rows = page.locator("main tbody tr");
  for (const name of [...numbers, ...points]) {
    // Points with equal values cover each other.
    await page.getByLabel(name, { exact: true }).dispatchEvent("click");
    await page.getByRole("heading", { level: 1, name: "Activity" }).waitFor();
    await rows
      .or(page.getByText(/^(0 of |No matching )/))
      .first()
      .waitFor();
    expect(await rows.count(), name).toBe(Number(/^\d+|(?<=: )\d+/.exec(name)?.[0]));
    const customers = rows.locator('a[href*="/executions/"], a[href*="/customers#"]');
    listed.set(name, (await customers.allInnerTexts()).toSorted());
    await page.goBack();
  }
  expect(listed.get("8 entered this week")).toEqual([...numberedNames("new", 5), ...numberedNames("trial", 3)]);
  expect(listed.get("4 entered sale by this time last week")).toEqual(numberedNames("early", 4));
  expect(listed.get(points.filter((name) => name.startsWith("Exited")).at(-1) ?? "")).toEqual([
    "early0",
    "late0",
    "new0",
  ]);
  expect(listed.get("2 converted this week")).toEqual(["early0", "new0"]);
  expect(listed.get("3 deadlines this week")).toEqual(numberedNames("trial", 3));
  expect(listed.get("9 deadlines next week")).toHaveLength(9);
  expect(listed.get("5 entered visits this week")).toEqual(numberedNames("new", 5));
  // Four paths ran out of time on Monday, and two ended in a purchase.
  expect(listed.get("6 exited visits this week")).toEqual([...numberedNames("early", 4), "new0", "new1"]);
  expect(user.errors).toEqual([]);
});

test("Home's numbers for the last 30 days match the record lists that they link to", async () => {
  const user = await User.create(browser, server.page);
  const { page } = user;
  await user.open("/w/default/");
  await page.getByRole("img", { name: /^Entries and conversions on each of 30 days/ }).waitFor();
  await page.getByRole("row", { name: /^Sale/ }).getByRole("link", { name: "12 entered sale" }).waitFor();
  // Nothing counts as a purchase here, and nobody has subscribed.
  expect(await page.getByText(/^(Revenue from emails|Share of sales|Subscribers gained)$/).count()).toBe(0);
  expect(await user.accessibilityViolations()).toEqual([]);
  for (const name of ["15 entered", "2 converted", "2 converted in sale"]) {
    await user.click(page.getByLabel(name, { exact: true }));
    await user.sees(new RegExp(`^${Number.parseInt(name)} records$`));
    await page.goBack();
  }
  expect(user.errors).toEqual([]);
});

test("Home guides an empty workspace to its first customer, and a template in use cannot be deleted", async () => {
  const workspace = "fresh";
  const user = await User.create(browser, server.page);
  await user.open(`/w/${workspace}/`);
  await user.link("Choose a journey").waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await server.api.templates.put({ workspace, name: "hello", text: "Subject: Hi {{ customer.name }}\n\nWelcome" });
  const text = `
journey: greeting
entry: [{ on: web.joined }]
stages:
  - { stage: new, enter: [{ email: { to: "{{ customer.email }}", template: hello } }], transitions: [{ to: done, after: 1d }] }
  - { stage: done, end: converted }
`;
  await server.api.journeys.publish({ workspace, text, actor: "Kim" });
  await user.sees("1 of 5 done");
  await user.link("Open the journey").waitFor();

  await user.click(user.link("Templates"));
  await user.sees("Hi Alex");
  await user.page.frameLocator("iframe").getByText("Welcome").waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.link("Hello"));
  await user.pick("More actions", "Delete…");
  await user.page.getByRole("dialog").getByRole("link", { name: "Greeting" }).waitFor();
  expect(await user.button("Delete template").count()).toBe(0);
  expect(user.errors).toEqual([]);
});

test("a configured alert appears on Home, links to the affected customers and later resolves", async () => {
  const user = await User.create(browser, server.page);
  const { page } = user;
  const dialog = page.getByRole("dialog");
  const save = async (verb: string, name: string) => {
    expect(await user.accessibilityViolations()).toEqual([]);
    await saveScreenshot(user, name);
    await user.click(dialog.getByRole("button", { name: verb }));
    await dialog.waitFor({ state: "detached" });
  };
  await user.open("/w/default/alerts");
  await user.sees("No alerts are firing");
  await user.click(user.link("Set up notifications"));
  await user.click(user.button("Add recipient…"));
  await dialog.getByLabel("Email address", { exact: true }).fill("ops@example.org");
  await save("Add recipient", "alert-recipient");
  await user.click(user.button("Send a test"));
  await user.sees(/^Sent$/);

  await user.click(user.button("Change delays…"));
  for (const name of ["Fire after", "Resolve after"]) await dialog.getByRole("spinbutton", { name }).fill("0");
  await save("Save delays", "alert-delays");
  await user.click(user.button("Add rule…"));
  await enterText(dialog.getByLabel("Applies to"), "trial/waiting");
  await dialog.getByLabel("Stalled customers in one stage").fill("3");
  await save("Save rule", "alert-rule");
  await user.sees("3 customers in a stage for longer than expected");
  await saveScreenshot(user, "alert-settings");

  const title = "Customers are stalled in stage waiting of trial";
  await user.click(user.link("Home"));
  const alert = user.link("Trial: customers are stalled in Waiting");
  await alert.waitFor();
  await saveScreenshot(user, "home-alert");
  await user.click(alert);
  await user.sees(/^3 records$/);
  await user.click(user.link(/^Alerts ?, 1 firing$/));
  await user.sees("ops@example.org Sent");
  expect(await user.accessibilityViolations()).toEqual([]);
  await saveScreenshot(user, "alerts");

  await send("trial.paid", numberedNames("trial", 3));
  await user.sees("At the peak, 3 customers were past");
  await user.sees("No alerts are firing");
  await user.open("/w/default/inbox");
  await user.sees(`Resolved: ${title}`);
  expect(user.errors).toEqual([]);
});

test("an endpoint operation can be added as an alert recipient, and alert rules and recipients can be removed", async () => {
  const receiver = await startReceiver();
  const workspace = "chat";
  const operations = `
operations:
  post: { inputs: { channel: The channel, text: The message }, json: { to: "{{ channel }}", text: "{{ text }}" } }
`;
  await server.api.journeys.putEndpoint({
    workspace,
    endpoint: { name: "chat", url: receiver.url, definition: operations },
  });
  const user = await User.create(browser, server.page);
  const dialog = user.page.getByRole("dialog");
  await user.open(`/w/${workspace}/alerts/settings`);
  await user.click(user.button("Add recipient…"));
  await dialog.getByLabel("Send to").selectOption("chat");
  await dialog.getByLabel("channel").fill("#ops");
  await saveScreenshot(user, "alert-operation");
  await user.click(dialog.getByRole("button", { name: "Add recipient" }));
  await user.sees("Endpoint chat (post, #ops)");
  await user.click(user.button("Send a test"));
  await user.sees("answered 500");
  await receiver.stop();
  await user.click(user.button("Remove…"));
  await user.click(user.button("Remove recipient"));
  await user.sees("No recipients yet");

  await user.click(user.page.getByRole("row", { name: "Manual moves" }).getByRole("button", { name: "Edit…" }));
  await dialog.getByRole("spinbutton", { name: "Counted over" }).fill("48");
  await user.click(user.button("Save rule"));
  await user.sees("5 manual moves within 2 d");
  await user.click(user.button("Reset…"));
  await user.click(user.button("Reset rule"));
  await user.sees("5 manual moves within 7 d");
  expect(user.errors).toEqual([]);
});
