// Reports on the properties of events, in a shop that is small enough to check by eye.
import type { Locator } from "playwright-core";
import { afterEach, beforeAll, expect, inject, test } from "vitest";
import type { Card } from "../../src/api/analytics/dashboards";
import { sharedBrowser } from "../support/browser";
import { expectFitsPhone, saveScreenshot } from "../support/screens";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId, send } from "../support/world";

const browser = await sharedBrowser();
const api = apiOf(inject("server"));
const workspace = `revenue-${runId}`;
const basePath = `/w/${workspace}`;

const journey = `
journey: shop
entry: [{ on: shop.visit }]
stages:
  - stage: offer
    split: { name: coupon, groups: [{ group: a, share: 50, to: browsing }, { group: b, share: 50, to: browsing }] }
  - stage: browsing
    transitions: [{ to: bought, on: shop.paid }, { to: left, on: shop.left }]
  - { stage: bought, end: converted }
  - { stage: left, end: lost }
`;

const welcome = `
journey: welcome
entry: [{ on: shop.joined }]
stages:
  - stage: greeted
    enter: [{ email: { to: "{{ customer.email }}", subject: Welcome, text: "Hello." } }]
    end: done
`;

/** Everyone visited 20 days ago. */
const visitors = [
  ["ann", "NL", "ads"],
  ["bo", "DE", "mail"],
  ["cy", "NL", "ads"],
  ["di", "NL", "mail"],
  ["ed", "DE", "ads"],
] as const;

const payments = [
  ["bo", 19.9, 150, "EUR"],
  ["ann", 18.5, 16_000, "JPY"],
  ["cy", 12, 30, "EUR"],
  ["ann", 10, 20, "EUR"],
  ["cy", 3, 7, "USD"],
] as const;

const address = (name: string) => `${name}@example.com`;

beforeAll(async () => {
  await publish(api, journey, "Ada", workspace);
  await publish(api, welcome, "Ada", workspace);
  const visits = visitors.map(([name, country, source]) => ({
    who: address(name),
    type: "shop.visit",
    ago: 20,
    data: { source },
    attributes: { country },
  }));
  const paid = payments.map(([name, ago, amount, currency]) => ({
    who: address(name),
    type: "shop.paid",
    ago,
    data: { amount, currency },
  }));
  const joined = ["ann", "di"].map((name) => ({ who: address(name), type: "shop.joined" }));
  await send(api, [...visits, ...paid, { who: address("ed"), type: "shop.left", ago: 19 }, ...joined], workspace);
});
afterEach(releaseAllUsers);

const card = (user: User, name: string) => user.page.getByRole("region", { name, exact: true });

/** Waits until a table has these rows. */
const expectRows = (table: Locator, rows: string[]) =>
  expect
    .poll(async () =>
      (await table.locator("tbody tr").allInnerTexts()).map((row) => row.replaceAll(/\s+/g, " ").trim()).toSorted(),
    )
    .toEqual(rows.toSorted());

/** Follows a link, checks that the list has exactly these customers, and goes back. */
async function expectLinkOpens(user: User, link: Locator, names: string[]) {
  await link.click();
  const listed = user.page.getByRole("table", { name: /^Customers, most/ }).locator("tbody tr td:first-child");
  await expect.poll(async () => (await listed.allTextContents()).toSorted()).toEqual(names.map(address));
  await user.page.goBack();
}

async function checkLayoutAndAccessibility(user: User, name: string) {
  await saveScreenshot(user, name);
  await expectFitsPhone(user, name);
  expect(await user.accessibilityViolations()).toEqual([]);
}

async function choose(within: Locator, label: string, option: string) {
  const select = within.getByLabel(label, { exact: true });
  // Unlike `selectOption`, this reports the options that were offered.
  await expect.poll(() => select.locator("option").allTextContents()).toContain(option);
  await select.selectOption({ label: option });
}

test("the card editor offers the activities once a large workspace has been read", async () => {
  await api.dashboards.put({ workspace, text: "{ dashboard: large }", actor: "Ada" });
  const user = await User.create(browser, inject("console"));
  await user.open(`${basePath}/analytics/large`);
  const preparing = { status: 503, json: { code: "unavailable", message: "the paths are still being read" } };
  await user.page.route("**/sojourn.v1.Paths/Report", (route) => route.fulfill(preparing), { times: 3 });
  await user.click(user.button("Add card"));
  const dialog = user.page.getByRole("dialog");
  await dialog.getByRole("button", { name: "Funnel" }).click();
  await choose(dialog, "Add a step", "paid");
});

test("a card of revenue by currency is built with the mouse, and a filter applies to its numbers and linked records", async () => {
  await api.dashboards.put({ workspace, text: "{ dashboard: sales, title: Sales }", actor: "Ada" });
  const user = await User.create(browser, inject("console"));
  const dialog = user.page.getByRole("dialog");
  const confirm = async (name: string) => {
    await dialog.getByRole("button", { name, exact: true }).click();
    await dialog.waitFor({ state: "detached" });
  };
  await user.open(`${basePath}/analytics/sales`);
  await user.click(user.button("Add card"));
  await user.type("Revenue");
  await dialog.getByRole("button", { name: "Table" }).click();
  await choose(dialog, "Metric", "Sum of a property");
  await choose(dialog, "Property", "amount (event)");
  await choose(dialog, "Count only", "paid");
  await choose(dialog, "Rows", "currency (event)");
  // Several currencies have no total.
  await expectRows(dialog, ["EUR 200", "JPY 16,000", "USD 7", "All"]);
  await choose(dialog, "Where", "amount (event)");
  await user.sees("Required: a value for each condition.");
  await choose(dialog, "amount (event)", "is a number");
  await dialog.getByLabel("At least").fill("20");
  await expectRows(dialog, ["EUR 200", "JPY 16,000", "All"]);
  await checkLayoutAndAccessibility(user, "revenue-editor");
  await confirm("Add card");

  await user.click(user.button("Add card"));
  await user.type("Orders in euros");
  await dialog.getByRole("button", { name: "Funnel" }).click();
  await choose(dialog, "Add a step", "visit");
  await choose(dialog, "Add a step", "paid");
  await user.click(user.button("Add a condition to paid"));
  await choose(dialog, "Where", "currency (event)");
  await choose(dialog, "Value", "EUR");
  await choose(dialog, "Split by", "Shop: coupon (group)");
  await choose(dialog, "Split by", "Type a name…");
  await user.type("source");
  await user.press("Enter");
  await choose(dialog, "Take the value from", "Step 1: visit");
  await dialog.getByText("(66.7%)").waitFor();
  await checkLayoutAndAccessibility(user, "revenue-funnel");
  await confirm("Add card");
  const ordered = card(user, "Orders in euros").getByRole("group", { name: /paid.*, ads$/ });
  await expectLinkOpens(user, ordered.getByRole("link"), ["ann", "cy"]);

  await user.click(user.page.getByRole("main").getByRole("button", { name: "Settings" }));
  await choose(dialog, "Add a filter", "country (customer)");
  await checkLayoutAndAccessibility(user, "revenue-settings");
  await confirm("Save settings");
  await user.pick("Country: All", "NL");
  await expectRows(card(user, "Revenue"), ["EUR 50", "JPY 16,000", "All"]);
  await user.page.reload();
  await user.button("Country: NL").waitFor();
  await expectRows(card(user, "Revenue"), ["EUR 50", "JPY 16,000", "All"]);
  await checkLayoutAndAccessibility(user, "revenue-dashboard");
  await expectLinkOpens(user, card(user, "Revenue").getByRole("link", { name: "50", exact: true }), ["ann", "cy"]);
  await user.click(user.button("Clear filters"));
  await expectLinkOpens(user, card(user, "Revenue").getByRole("link", { name: "200", exact: true }), [
    "ann",
    "bo",
    "cy",
  ]);

  await user.click(user.page.getByRole("main").getByRole("button", { name: "Settings" }));
  await choose(dialog, "Leave out events", "currency (event)");
  await choose(dialog, "currency (event)", "contains");
  await dialog.getByLabel("Text", { exact: true }).fill("jp");
  await checkLayoutAndAccessibility(user, "revenue-exclude");
  await confirm("Save settings");
  await expectRows(card(user, "Revenue"), ["EUR 200", "All 200"]);
  await card(user, "Revenue").getByRole("button", { name: "How this is counted" }).click();
  await user.sees("Events with currency containing jp are left out.");
  await saveScreenshot(user, "revenue-method");
  await user.press("Escape");

  await user.click(user.link("Explore"));
  await user.pick("Columns", "None");
  await user.pick("Rows", "country (customer)");
  await user.pick("Metric", "Sum of a property");
  await user.pick("Property", "amount (event)");
  await user.pick(/^Count only/, "paid");
  await user.press("Escape");
  await user.pick("Where", "currency (event)");
  const main = user.page.getByRole("main");
  await choose(main, "Value", "EUR");
  await choose(main, "Value", "USD");
  await user.sees(/currencies other than EUR are left out; they add up to 7 USD\./);
  await expectRows(main, ["DE €150.00", "NL €50.00", "All €200.00"]);
  await checkLayoutAndAccessibility(user, "revenue-explore");
  await expectLinkOpens(user, user.link(/^€50\.00$/), ["ann", "cy"]);

  await user.open(`${basePath}/paths#view=funnel&step=shop.visit&step=shop.paid`);
  await user.pick("Add filter", "Property");
  await user.pick("Where", "country (customer)");
  await choose(main, "country (customer)", "is not");
  await choose(main, "Value", "NL");
  await checkLayoutAndAccessibility(user, "revenue-path-finder");
  await expectLinkOpens(user, main.locator("ol b").last().getByRole("link", { name: "1", exact: true }), ["bo"]);
  expect(user.errors).toEqual([]);
}, 180_000);

test(
  "cards for retention, time to convert, channels, emails and entries in progress link to the records that they count",
  { tags: ["slow"], timeout: 180_000 },
  async () => {
    const cards: Card[] = [
      { title: "Retention", type: "cohort", by: "week", periods: 3, start: "shop.visit", return: "shop.paid" },
      { title: "Speed", type: "time_to_convert", steps: ["shop.visit", "shop.paid"] },
      { title: "Channels", type: "attribution", goals: ["shop.paid"], channel: "event.source" },
      { title: "Stages", type: "funnel", stages_of: "shop", steps: ["browsing", "bought"] },
    ];
    await api.dashboards.put({ workspace, text: JSON.stringify({ dashboard: "more", cards }), actor: "Ada" });
    const user = await User.create(browser, inject("console"));
    const row = (title: string, name: RegExp) => card(user, title).getByRole("row", { name }).getByRole("link");
    await user.open(`${basePath}/analytics/more`);
    await card(user, "Retention")
      .getByRole("group", { name: /as a curve/ })
      .waitFor();
    await checkLayoutAndAccessibility(user, "revenue-cards");
    await expectLinkOpens(user, row("Retention", /^Average/).first(), ["ann", "bo", "cy", "di", "ed"]);
    await expectLinkOpens(user, card(user, "Speed").locator("dl > div", { hasText: "1 h to 3 h" }).getByRole("link"), [
      "bo",
    ]);
    await expectLinkOpens(user, row("Channels", /^ads/).first(), ["ann", "cy"]);
    await expectLinkOpens(user, card(user, "Stages").getByText("In progress:").getByRole("link"), ["di"]);
    await expectLinkOpens(user, card(user, "Stages").getByText("Dropped off:").getByRole("link"), ["ed"]);
    await user.click(user.button("Edit cards"));
    await user.click(user.button("Edit Retention"));
    await user.page.getByRole("dialog").getByRole("group", { name: "Return event" }).waitFor();
    await saveScreenshot(user, "revenue-retention");
    await expectFitsPhone(user, "revenue-retention");
    await user.click(user.button("Cancel"));

    await user.click(user.button("Add email dashboard"));
    await card(user, "By message")
      .getByRole("row", { name: /Welcome 2 / })
      .waitFor();
    await checkLayoutAndAccessibility(user, "revenue-emails");
    await expectLinkOpens(user, row("By message", /Welcome/).first(), ["ann", "di"]);
    await expectLinkOpens(user, card(user, "Sent").getByRole("link"), ["ann", "di"]);

    // With that end hidden, those who have left and those who are still there have the same last step.
    await user.open(`${basePath}/paths#stages=shop&hide=left&view=waits`);
    const last = user.page.getByRole("row", { name: /^Browsing 1 1 20% 20% 1$/ }).getByRole("link", { name: "1" });
    await last.first().waitFor();
    await checkLayoutAndAccessibility(user, "revenue-drop-off");
    await expectLinkOpens(user, last.first(), ["di"]);
    await expectLinkOpens(user, last.nth(1), ["ed"]);
    await expectLinkOpens(user, last.last(), ["ed"]);
    await user.click(user.button("Sankey"));
    await user.sees("In progress");
    await saveScreenshot(user, "revenue-sankey");
    await user.click(user.button("Table"));
    await expectLinkOpens(user, user.page.getByRole("row", { name: /Browsing in progress/ }).getByRole("link"), ["di"]);
    await expectLinkOpens(user, user.page.getByRole("row", { name: /Browsing path ends/ }).getByRole("link"), ["ed"]);
    expect(user.errors).toEqual([]);
  },
);
