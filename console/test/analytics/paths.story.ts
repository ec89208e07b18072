// Path Finder, tested on a fixed set of paths whose metrics are known.
import { readFile } from "node:fs/promises";
import type { Locator } from "playwright-core";
import { afterEach, beforeAll, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId, send, type Step } from "../support/world";

const browser = await sharedBrowser();
const testWorkspace = `paths-${runId}`;
const basePath = `/w/${testWorkspace}/paths`;

/** Each entry is a number of customers and their path, with the hours between its steps. */
const samplePaths: readonly (readonly [customers: number, way: string])[] = [
  [40, "seen 1 ordered 24 paid"],
  [30, "seen 2 ordered"],
  [15, "seen"],
  [8, "seen 1 ordered 1 ordered 48 paid"],
  [5, "seen 1 asked 5 ordered 72 paid"],
  [2, "seen 1 returned"],
];

const journey = `
journey: shop
entry: [{ on: shop.seen }]
stages:
  - stage: looks
    transitions:
      - { to: buys, on: shop.paid }
      - { to: gone, on: [shop.ordered, shop.asked, shop.returned] }
  - { stage: buys, end: converted }
  - { stage: gone, end: lost }
`;

beforeAll(async () => {
  const api = apiOf(inject("server"));
  await publish(api, journey, "Ada", testWorkspace);
  const steps: Step[] = [];
  for (const [number, [customers, way]] of samplePaths.entries()) {
    const parts = way.split(" ");
    for (let customer = 0; customer < customers; customer += 1) {
      let ago = 20;
      for (const [at, part] of parts.entries()) {
        if (at % 2 === 1) ago -= Number(part) / 24;
        else
          steps.push({
            who: `way${number}-${customer}@example.com`,
            type: `shop.${part}`,
            source: "shop",
            ago,
            data: part === "seen" ? { page: number === 0 ? "Sale" : "Home" } : {},
          });
      }
    }
  }
  await send(api, steps, testWorkspace);
});
afterEach(releaseAllUsers);

const arrow = (user: User, text: string) => user.page.getByRole("treeitem", { name: text });

test("Path Finder opens with one click, and its map shows where customers wait longest", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${testWorkspace}/`);
  user.resetClickCount();
  await user.click(user.link("Path Finder"));
  await user.sees(/^100 customers · 251 events/);
  await user.page.locator('[data-activity="shop.seen"]').waitFor();
  await arrow(user, "to ordered: 78").waitFor({ state: "attached" });
  expect(user.clicks).toBe(1);
  await user.pick("Metric", "Median wait");
  await arrow(user, "to paid: 1 d").waitFor({ state: "attached" });
  await user.click(user.page.locator('[data-activity="shop.ordered"]'));
  await user.sees("Followed by");
  expect(user.clicks).toBe(2);
  // The URL holds all state, so a reload shows the same map.
  const tree = user.page.getByRole("tree");
  const before = await tree.textContent();
  await user.page.reload();
  await user.sees("Followed by");
  await user.page.locator("[data-settled=true]").waitFor();
  expect(await tree.textContent()).toBe(before);
  expect(user.errors).toEqual([]);
});

test("the path map suggests a goal, lists the largest drop-offs, and can label steps by a property", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(basePath);
  await user.sees("53% of 100 customers reach the goal.");
  await user.sees("30 customers got no further than ordered, 36% of those who reached it.");
  await arrow(user, "ordered, 83 reached, 30 got no further, Largest loss").waitFor({ state: "attached" });
  await arrow(user, "to paid: 64%").waitFor({ state: "attached" });
  expect(await user.accessibilityViolations()).toEqual([]);

  await user.pick("Goal", "Goal: ordered");
  await user.sees("83% of 100 customers reach the goal.");
  await user.pick("Name steps by", "Name steps by page");
  await user.sees("17 customers got no further than Home, 28% of those who reached it.");
  await user.click(user.link("17 customers"));
  await user.page.getByRole("table", { name: /^Customers/ }).waitFor();
  await user.sees(/^17 customers$/);
  expect(user.errors).toEqual([]);
});

test("the map is navigable by keyboard, and the sliders report what they hide", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(basePath);
  await user.page.locator('[data-activity="shop.seen"]').waitFor();
  await user.page.getByRole("tree").focus();
  for (const key of ["Home", "ArrowRight", "Shift+ArrowDown"]) await user.press(key);
  await user.page.getByRole("heading", { name: "Step", exact: true }).waitFor();
  expect(user.page.url()).toContain("#at=shop.ordered&next=shop.paid");
  await user.press("Escape");
  const slider = user.page.getByRole("slider", { name: "Activities" });
  await slider.focus();
  await user.press("Home");
  await user.sees("1 of 5");
  await user.sees(/^Not shown: 4 activities/);
  await user.click(user.button("Show everything"));
  await user.sees("5 of 5");
  await user.page.getByText("100% of paths are shown in full").waitFor();
  expect(user.errors).toEqual([]);
});

test("the list of paths shows their coverage, and a click highlights one on the map", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(basePath);
  await user.page.getByLabel("Merge repeats").uncheck();
  await user.sees(/^100 customers · 251 events(?!.*repeats merged)/);
  user.resetClickCount();
  await user.click(user.page.getByRole("button", { name: "Paths", exact: true }));
  const rows = user.page.locator("tbody tr");
  await rows.nth(5).waitFor();
  await rows.first().getByText("Reached").waitFor();
  const cells = await rows.nth(1).locator("td").allTextContents();
  expect(cells.map((cell) => cell.trim())).toEqual([
    "",
    "2",
    "seen, ordered,",
    "Got as far as ordered",
    "30 30%",
    "70%",
    "2 h",
  ]);
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(rows.nth(4).getByRole("link").first());
  await user.sees("Path 5 of 6");
  expect(user.clicks).toBe(2);
  await user.page.locator('[data-activity="shop.asked"]').waitFor();
  await user.click(user.button("More frequent"));
  await user.sees("Path 4 of 6");
  await user.sees("×2");
  // An activity links to the paths that go through it.
  await user.click(user.page.locator('[data-activity="shop.paid"]'));
  await user.click(user.button("Paths through it"));
  await user.sees(/^3 paths go through/);
  await user.page.goBack();
  await user.sees("Preceded by");
  expect(user.errors).toEqual([]);
});

test("the flow diagram shows where customers are after each step, and can start from any activity", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(`${basePath}#view=flow`);
  await user.button("ordered 78 · 78%").waitFor();
  await user.sees("15 · 15%"); // ended after the first step
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("ordered 78 · 78%"));
  await user.button("ordered 83 · 100%").waitFor();
  expect(user.page.url()).toContain("from=shop.ordered");
  await user.pick("Starting point", "Before paid");
  await user.button("paid 53 · 100%").waitFor();
  await user.sees("1 before");
  await user.click(user.button("Table"));
  await user.page.getByRole("cell", { name: "path starts" }).first().waitFor();
  expect(user.errors).toEqual([]);
});

test("a funnel counts the customers who reach each step, in all three modes", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(basePath);
  await user.click(user.button("Funnel"));
  const steps = user.page.locator("ol:not([aria-label]) > li");
  await user.sees("These steps are suggested");
  await user.page.getByLabel("Add a step").selectOption({ label: "asked" });
  await steps.nth(3).waitFor();
  await user.click(user.button("Remove asked"));
  await steps.nth(3).waitFor({ state: "detached" });
  await user.click(user.button("Move paid up"));
  await steps.nth(2).getByText("ordered").waitFor();
  await user.click(user.button("Move ordered up"));
  await user.page.getByLabel("Time for all steps").selectOption("30d");
  await steps.nth(2).getByText("53", { exact: true }).waitFor();
  // They started 20 days ago, and the window is 30 days.
  await steps.nth(1).getByText("Still in time: 30").waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.page.getByLabel("Time for all steps").selectOption("1d");
  await steps.nth(1).getByText("Dropped off: 83").waitFor();
  await steps.nth(2).getByText("0", { exact: true }).waitFor();
  await user.page.getByLabel("Between steps").selectOption("strict");
  await steps.nth(2).getByText("40", { exact: true }).waitFor();
  await user.page.reload();
  await steps.nth(2).getByText("40", { exact: true }).waitFor();
  expect(user.errors).toEqual([]);
});

test("the waits view links each wait to its arrow on the map, and shows drop-offs on the way to the goal", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(basePath);
  user.resetClickCount();
  await user.click(user.button("Bottlenecks"));
  await user.page.getByRole("row", { name: /^ordered 30 30% 36% 30$/ }).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  const waits = user.page.getByRole("table", { name: "Longest median wait" }).locator("tbody tr");
  await user.click(waits.first().getByRole("link"));
  expect(user.clicks).toBe(2);
  await user.page.getByRole("heading", { name: "Step", exact: true }).waitFor();
  await user.sees("95th percentile");
  expect(user.errors).toEqual([]);
});

test("clicking any number in Path Finder lists the customers that it counts", async () => {
  const user = await User.create(browser, inject("console"));
  const expectOpensCustomers = async (number: Locator, customers: string) => {
    await user.click(number);
    await user.sees(new RegExp(`^${customers}$`));
    expect(
      await user.page
        .getByRole("table", { name: /^Customers/ })
        .locator("tbody tr")
        .count(),
    ).toBe(Number.parseInt(customers, 10));
  };
  await user.open(`${basePath}#at=shop.ordered&next=shop.paid`);
  user.resetClickCount();
  await expectOpensCustomers(user.link("53"), "53 customers");
  expect(user.clicks).toBe(1);
  expect(await user.accessibilityViolations()).toEqual([]);
  // Switch to the map of these customers, and filter it further.
  await user.click(user.button("Map"));
  await arrow(user, "to ordered: 91%").waitFor({ state: "attached" });
  await user.pick("Add filter", "with asked");
  await user.sees(/^5 customers · 20 steps/);
  await user.click(user.page.getByRole("group", { name: "View" }).getByRole("button", { name: "Customers" }));
  await user.sees(/^5 customers$/);
  await user.click(user.link(/^way4-0@example.com$/));
  await user.page.getByRole("heading", { name: "way4-0@example.com" }).waitFor();

  await user.open(`${basePath}#view=paths`);
  await expectOpensCustomers(user.page.locator("tbody tr").nth(1).getByRole("link", { name: "30" }), "30 customers");
  await user.open(`${basePath}#view=funnel&step=shop.seen&step=shop.ordered&step=shop.paid`);
  await expectOpensCustomers(user.page.getByText("Still in time: 30").getByRole("link"), "30 customers");
  await user.open(`${basePath}#view=funnel&step=shop.seen&step=shop.ordered&step=shop.paid&within=7d`);
  await expectOpensCustomers(user.page.getByText("Dropped off: 30").getByRole("link"), "30 customers");
  await user.open(`${basePath}#view=flow&as=table&from=shop.ordered`);
  await expectOpensCustomers(
    user.page.getByRole("row", { name: "1 ordered path ends" }).getByRole("link"),
    "30 customers",
  );
  await user.open(`${basePath}#view=waits&goal=shop.paid`);
  await expectOpensCustomers(
    user.page
      .getByRole("row", { name: /^seen 15/ })
      .getByRole("link")
      .last(),
    "15 customers",
  );
  expect(user.errors).toEqual([]);
});

test("two customer groups can be compared within three clicks of the path map", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(basePath);
  user.resetClickCount();
  await user.click(user.page.locator('[data-activity="shop.paid"]'));
  await user.click(user.button("Compare").last());
  await user.sees("These differences are statistically significant.");
  expect(user.clicks).toBe(2);
  const row = user.page.getByRole("row", { name: /^Reached ordered/ });
  expect(await row.textContent()).toBe("Reached ordered100% 5364% 30");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(row.getByRole("link", { name: "30" }));
  await user.sees(/^30 customers$/);
  await user.page.goBack();
  // Seven customers are too few for a significance test.
  await user.pick("Second group: add filter", "with asked");
  await user.sees("Each group needs 30 or more for a significance test.");
  await user.click(user.button("Show all metrics"));
  await user.page.getByRole("row", { name: /^Reached asked/ }).waitFor();
  expect(user.errors).toEqual([]);
});

test("customers who deviate from a journey's transitions are counted and listed", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(`${basePath}#view=conformance`);
  await user.sees(/followed the \d most frequent paths/);
  await user.pick("Data source", "Signals of Shop");
  await user.sees(/^47 of 100 customers \(47%\) followed the journey Shop/);
  expect(await user.accessibilityViolations()).toEqual([]);
  const rows = user.page.locator("tbody tr");
  expect(await rows.first().textContent()).toContain("53");
  await user.click(rows.first().getByRole("link"));
  await user.sees(/^53 customers$/);
  expect(user.errors).toEqual([]);
});

test("selected paths become a draft journey, with a preview of its effect", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(`${basePath}#view=paths`);
  for (const path of ["Path 1", "Path 2"]) await user.page.getByLabel(path, { exact: true }).check();
  await user.click(user.button("Create a journey from 2 paths…"));
  await user.sees(/^The journey covers 2 paths taken by 78 customers \(78%\)/);
  await user.sees("78 of 78");
  await user.sees("A replay keeps 53 of 53 real conversions.");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.sees("Required: a name.");
  await user.page.getByLabel("Journey name").fill("Quick shop");
  await user.click(user.button("Open draft"));
  await user.page.getByRole("heading", { name: "Quick shop" }).waitFor();
  await user.sees("No problems");
  // Creating a journey with the same name must not overwrite the draft.
  await user.open(`${basePath}#view=paths`);
  await user.click(user.button(/^Create a journey/));
  await user.sees(/^The journey covers 4 paths/);
  await user.page.getByRole("dialog").getByLabel("Goal").selectOption("shop.ordered");
  await user.sees("A replay keeps 83 of 83 real conversions.");
  await user.page.getByLabel("Journey name").fill("Quick shop");
  await user.click(user.button("Open draft"));
  await user.page.waitForURL(/journeys\/quick_shop_2\/edit/);
  expect(user.errors).toEqual([]);
});

test("an activity can be hidden, and the resulting paths downloaded", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(`${basePath}#at=shop.ordered`);
  await user.click(user.button("Hide"));
  await user.sees(/^100 customers · 160 events/);
  await user.click(user.page.getByRole("button", { name: "Paths", exact: true }));
  await user.page.locator("tbody tr").filter({ hasText: "seen, paid" }).first().waitFor();
  const download = user.page.waitForEvent("download");
  await user.click(user.button("Export CSV"));
  const file = await download;
  expect(file.suggestedFilename()).toBe("paths.csv");
  const lines = (await readFile(await file.path(), "utf8")).replace(/^\uFEFF/, "").split("\r\n");
  expect(lines.slice(0, 2)).toEqual(["No.,Path,Customers,Median in seconds", "1,shop.seen > shop.paid,48,90000"]);
  await user.click(user.button("Remove this, and show ordered again"));
  await user.sees(/^100 customers · 251 events/);
  expect(user.errors).toEqual([]);
});

test("a metric is shown as a table or a line chart, and a cell opens its customers", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${testWorkspace}/`);
  user.resetClickCount();
  await user.click(user.link("Analytics"));
  await user.click(user.link("Explore"));
  await user.click(user.button("Conversion by start week"));
  expect(user.clicks).toBe(3);
  await user.pick("Goal", "paid");
  const rows = user.page.locator("tbody tr");
  await rows.last().getByText("53% (53 of 100)").waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Activity by month"));
  const ordered = rows.filter({ hasText: /^shop\.ordered/ });
  await user.click(ordered.getByRole("link", { name: "83" }).last());
  await user.sees(/^83 customers$/);
  await user.page.goBack();
  await user.pick("Columns", "Day");
  await user.click(user.button("Lines"));
  await user.page.getByRole("group", { name: "Customers, as lines" }).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.page.reload();
  await user.page.getByRole("group", { name: "Customers, as lines" }).waitFor();
  expect(user.errors).toEqual([]);
});

test("a Path Finder view is saved for all users with two clicks, and reopens with the same settings", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(`${basePath}#view=waits&goal=shop.paid`);
  await user.sees("Where paths end");
  user.resetClickCount();
  await user.click(user.button("Save this view"));
  await user.type("Who does not pay");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.page.getByRole("dialog").getByRole("button", { name: "Save", exact: true }));
  expect(user.clicks).toBe(2);
  await user.button("Saved as Who does not pay").waitFor();

  const other = await User.create(browser, inject("console"), { name: "Lee" });
  await other.open(`/w/${testWorkspace}/`);
  await other.click(other.link("Who does not pay"));
  await other.page.getByRole("row", { name: /^ordered 30 30% 36% 30$/ }).waitFor();
  expect(await other.accessibilityViolations()).toEqual([]);
  // Search finds the saved view, and deleting it removes it for everyone.
  await other.press("/");
  await other.type("does not");
  await other.page.getByRole("option", { name: /saved view/ }).waitFor();
  await other.press("Escape");
  await other.click(other.button("Saved as Who does not pay"));
  await other.sees(/^Kim saved this page/);
  await other.click(other.button("Delete view"));
  await other.link("Who does not pay").waitFor({ state: "detached" });
  expect([...user.errors, ...other.errors]).toEqual([]);
});

test("saved reports appear on a dashboard", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${testWorkspace}/dashboard`);
  await user.sees("No saved reports yet");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.link("Explore your data"));
  for (const question of ["Busiest hours", "Activity by month"]) {
    await user.click(user.button(question));
    await user.page.locator("tbody tr").first().waitFor();
    await user.click(user.button("Save this view"));
    await user.type(question);
    await user.click(user.page.getByRole("dialog").getByRole("button", { name: "Save", exact: true }));
    await user.button(`Saved as ${question}`).waitFor();
  }
  await user.click(user.link("Saved reports"));
  const hours = user.page.getByRole("region", { name: "Busiest hours" });
  await hours.getByRole("columnheader", { name: "All" }).waitFor();
  const months = user.page.getByRole("region", { name: "Activity by month" });
  await months.getByRole("link", { name: "83" }).last().waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.pick("Entry date", "Entered in the last 7 days");
  await months.getByRole("link", { name: "83" }).first().waitFor({ state: "detached" });
  expect(user.errors).toEqual([]);
});

test("paths are filtered by start time, and an empty result is explained", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(basePath);
  await user.pick("Entry date", "Entered in the last 30 days");
  await user.sees(/^100 customers/);
  await user.pick("Entry date", "Entered in the last 7 days");
  await user.sees("No matching customers");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Show all customers"));
  await user.sees(/^100 customers/);
  await user.pick("Entry date", "Custom range…");
  await user.page.getByLabel("First day").fill("2020-01-01");
  await user.sees(/^100 customers/);
  expect(user.page.url()).toContain("since=2020-01-01&until=");
  expect(user.errors).toEqual([]);
});

test("every Path Finder view fits a narrow screen", { tags: ["slow"] }, async () => {
  const user = await User.create(browser, inject("console"), { width: 320, height: 640 });
  for (const view of [
    "map",
    "map&as=table",
    "paths",
    "flow",
    "flow&as=drawing",
    "funnel",
    "waits",
    "customers",
    "compare",
    "conformance",
  ]) {
    await user.open(`${basePath}#view=${view}`);
    await user.sees(/^100 customers/);
    await user.page.locator('[aria-label="Loading"]').first().waitFor({ state: "detached" });
    const { scrollWidth, clientWidth } = await user.page.evaluate(() => {
      const { scrollWidth, clientWidth } = document.documentElement;
      return { scrollWidth, clientWidth };
    });
    expect(scrollWidth, view).toBe(clientWidth);
    expect(await user.accessibilityViolations(), view).toEqual([]);
  }
  expect(user.errors).toEqual([]);
});

test("a workspace without signals explains how to record paths", async () => {
  const user = await User.create(browser, inject("console"), { developer: true });
  await user.open("/w/nobody/paths");
  await user.sees("No paths yet");
  await user.sees(/sojourn signal import/);
  expect(await user.accessibilityViolations()).toEqual([]);
  expect(user.errors).toEqual([]);
});

test("choosing a path definition shows its stages instead of all signals", async () => {
  const text = [
    "paths: shop",
    "title: From looking to paying",
    "variables: { bought: \"signal.type == 'shop.paid' ? 'yes' : ''\" }",
    "stages:",
    "  - { stage: looked, on: [shop.seen, shop.asked] }",
    "  - { stage: paid for it, on: shop.paid }",
  ].join("\n");
  await apiOf(inject("server")).paths.publishDefinition({ workspace: testWorkspace, text, actor: "Ada" });
  const user = await User.create(browser, inject("console"));
  await user.open(basePath);
  await user.pick("Data source", "From looking to paying");
  // The 53 customers who paid each have a second touchpoint.
  await user.sees(/^100 customers · 158 events/);
  await arrow(user, "to paid for it: 53").waitFor({ state: "attached" });
  expect(user.page.url()).toContain("of=shop");
  expect(await user.accessibilityViolations()).toEqual([]);
  // The definition's variables can be used as an axis, a condition and a column.
  await user.open(`${basePath}#view=figures&of=shop`);
  await user.pick("Columns", "None");
  await user.pick("Rows", "bought");
  const rows = user.page.locator("tbody tr");
  await rows.filter({ hasText: "Not set" }).getByText("47").first().waitFor();
  await user.click(rows.filter({ hasText: "yes" }).getByRole("link", { name: "53" }).first());
  await user.sees(/^53 customers$/);
  await user.sees("Explore · yes");
  await user.page.getByRole("columnheader", { name: "bought" }).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.open(basePath);
  await user.sees(/^100 customers · 251 events/);
  expect(user.errors).toEqual([]);
});

test("a journey's stages can be viewed as paths, including its earlier history", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(basePath);
  await user.pick("Data source", "Stages of Shop");
  await user.sees(/^100 entries, 100 customers/);
  // Customers who ordered had already moved to Gone when they paid.
  await arrow(user, "to Gone: 85").waitFor({ state: "attached" });
  expect(user.page.url()).toContain("stages=shop");
  await user.page.getByLabel("Include stage events").check();
  await user.sees(/^100 entries/);
  expect(user.page.url()).toContain("details=yes");
  await user.click(user.page.locator('[data-activity="gone"]'));
  await user.click(user.link("85, 85%").first());
  await user.sees(/^85 entries$/);
  expect(await user.accessibilityViolations()).toEqual([]);
  expect(user.errors).toEqual([]);
});
