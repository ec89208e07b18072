// Dashboards. The expected records are worked out here from the raw events, independently of the server.
import type { Locator } from "playwright-core";
import { afterEach, beforeAll, expect, inject, test } from "vitest";
import type { Card, ComparisonPeriod, Metric } from "../../src/api/analytics/dashboards";
import { sharedBrowser } from "../support/browser";
import { expectFitsPhone, saveScreenshot } from "../support/screens";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId, send } from "../support/world";

const browser = await sharedBrowser();
const api = apiOf(inject("server"));
const workspace = `analytics-${runId}`;
const basePath = `/w/${workspace}/analytics`;
const [hour, day] = [3_600_000, 86_400_000];

interface Path {
  who: string;
  plan?: string;
  amount?: number;
  events: { name: string; at: number }[];
}

const activitySequences = [
  "ad cart paid",
  "mail cart",
  "ad mail cart paid",
  "cart",
  "ad",
  "mail ad cart cart paid",
  "paid",
];

/** Paths around New Year 2024. Half past the hour keeps them clear of every boundary. */
const paths: Path[] = Array.from({ length: 42 }, (_, n) => ({
  who: `c${n}@example.com`,
  plan: [undefined, "pro", "free"][n % 3],
  amount: n % 4 === 0 ? undefined : n * 10,
  events: (activitySequences[n % activitySequences.length] ?? "").split(" ").map((name, step) => ({
    name,
    at: Date.UTC(2023, 11, 20, 13, 30) + (n % 11) * 2 * day + (n % 4) * hour + step * (1 + (n % 5)) * 25 * hour,
  })),
}));
/** Has only just entered the funnel. */
const recentPath: Path = { who: "new@example.com", events: [{ name: "cart", at: Date.now() - 2 * hour }] };

const definition = `
paths: shop
goal: paid
repeats: keep
ends: { after: never }
variables: { plan: signal.data.plan, amount: signal.data.amount }
stages: [${["ad", "mail", "cart", "paid"].map((name) => `{ stage: ${name}, on: shop.${name} }`).join(", ")}]
`;

const journey = `
journey: ads
entry: [{ on: shop.ad }]
stages: [{ stage: seen, transitions: [{ to: won, on: shop.paid }] }, { stage: won, end: converted }]
`;

beforeAll(async () => {
  await api.paths.publishDefinition({ workspace, text: definition, actor: "Ada" });
  await publish(api, journey, "Ada", workspace);
  const steps = [...paths, recentPath].flatMap(({ who, plan, amount, events }) =>
    events.map(({ name, at }) => ({ who, type: `shop.${name}`, data: { plan, amount }, ago: (Date.now() - at) / day })),
  );
  await send(api, steps, workspace);
});
afterEach(releaseAllUsers);

const formatDate = (at: number, options: Intl.DateTimeFormatOptions) =>
  new Date(at).toLocaleDateString("en-GB", { ...options, timeZone: "UTC" });

/** A period's label in Tokyo. */
function periodOf(unit: string, at: number): string {
  const local = new Date(at + 9 * hour);
  const year = local.getUTCFullYear();
  const monday = +local - ((local.getUTCDay() + 6) % 7) * day;
  const labels: Record<string, string> = {
    hour: `${local.toISOString().slice(11, 13)}:00`,
    weekday: formatDate(+local, { weekday: "long" }),
    day: formatDate(+local, { dateStyle: "medium" }),
    week: `Week of ${formatDate(monday, { dateStyle: "medium" })}`,
    month: formatDate(+local, { month: "short", year: "numeric" }),
    quarter: `Q${Math.floor(local.getUTCMonth() / 3) + 1} ${year}`,
    year: String(year),
  };
  return labels[unit] ?? "";
}

function labelOf(axis: string, { events, plan }: Path, index: number): string | undefined {
  if (axis === "activity") return events[index]?.name;
  if (axis === "next") return events[index + 1]?.name ?? "End of path";
  if (axis === "first") return events[0]?.name;
  if (axis === "last") return events.at(-1)?.name;
  if (axis === "vars.plan") return plan ?? "Not set";
  const isStart = axis.startsWith("begun_");
  return periodOf(axis.replace("begun_", ""), events[isStart ? 0 : index]?.at ?? 0);
}

const hasEvent = ({ events }: Path, wanted: string) => events.some(({ name }) => name === wanted);

/** Whether a metric counts a path because of its event at `index`. */
function metricCountsPath(metric: Metric, path: Path, index: number): boolean {
  const isLast = index === path.events.length - 1;
  if (metric === "drop_offs") return isLast && !hasEvent(path, "paid");
  if (metric === "wait") return !isLast;
  if (metric === "conversion") return hasEvent(path, "paid");
  return (metric !== "sum" && metric !== "mean") || path.amount !== undefined;
}

async function putDashboard(
  name: string,
  cards: Card[],
  period = "2023-12-01..2024-02-29",
  compare?: ComparisonPeriod,
) {
  const text = JSON.stringify({ dashboard: name, period, time_zone: "Asia/Tokyo", compare, cards });
  await api.dashboards.put({ workspace, text, actor: "Ada" });
}

const card = (user: User, name: string) => user.page.getByRole("region", { name, exact: true });

/** Follows a link, checks that the list has exactly these paths, and returns to the dashboard. */
async function expectLinkOpens(user: User, link: Locator, expected: readonly Path[], what: string) {
  expect(expected.length, what).toBeGreaterThan(0);
  await link.click();
  const list = user.page.getByRole("table", { name: "Customers, most recently active first" });
  const listedCustomers = async () => (await list.locator("tbody tr td:first-child").allTextContents()).toSorted();
  await expect
    .poll(listedCustomers, { message: what, timeout: 20_000 })
    .toEqual(expected.map(({ who }) => who).toSorted());
  await user.page.goBack();
}

const metrics: Metric[] = ["paths", "events", "drop_offs", "conversion", "wait", "duration", "sum", "mean"];
const units = ["hour", "weekday", "day", "week", "month", "quarter", "year"];
const axes = ["activity", "next", "first", "last", "vars.plan", ...units, ...units.map((unit) => `begun_${unit}`)];

test(
  "for every metric and axis, clicking a table cell lists exactly the records that it counts",
  { tags: ["slow"], timeout: 180_000 },
  async () => {
    const asked = [
      ...metrics.map((metric) => ({ metric, by: "activity" })),
      ...axes.slice(1).map((by, at) => ({ by, metric: metrics[(at + 2) % metrics.length] ?? "paths" })),
    ];
    const cards = asked.map(({ metric, by }): Card => {
      const variable = metric === "sum" || metric === "mean" ? "amount" : undefined;
      return { title: `${metric} by ${by}`, type: "pivot", paths: "shop", metric, variable, by, split: "vars.plan" };
    });
    const user = await User.create(browser, inject("console"));
    for (const [at, { metric, by }] of asked.entries()) {
      // Small dashboards are quick to return to.
      if (at % 3 === 0) {
        await putDashboard("cells", cards.slice(at, at + 3), "2023-12-20..2024-01-31");
        await user.open(`${basePath}/cells`);
      }
      const table = card(user, `${metric} by ${by}`);
      await table.getByRole("columnheader", { name: "Not set" }).waitFor();
      const column = (await table.getByRole("columnheader").allTextContents()).indexOf("Not set") + 1;
      const link = `td:nth-child(${column}) > span > a`;
      const row = table.locator(`tbody tr:has(${link})`).first();
      const label = (await row.getByRole("cell").first().textContent())?.replace("*", "");
      const expected = paths.filter(
        (path) =>
          path.plan === undefined &&
          path.events.some((_, index) => labelOf(by, path, index) === label && metricCountsPath(metric, path, index)),
      );
      if (metric === "paths" || metric === "drop_offs")
        expect(await row.locator(link).textContent()).toBe(`${expected.length}`);
      await expectLinkOpens(user, row.locator(link), expected, `${metric} by ${by} at ${label}`);
    }
    expect(user.errors).toEqual([]);
  },
);

test("for every card type, clicking a number lists exactly the records that it counts", async () => {
  const shop = { paths: "shop" };
  const funnel = { ...shop, type: "funnel", steps: ["cart", "paid"], window: "3d" } as const;
  await putDashboard("types", [
    { ...shop, title: "Revenue", type: "number", metric: "sum", variable: "amount", activities: ["paid"] },
    { ...shop, title: "Rate", type: "number", metric: "conversion" },
    { ...shop, title: "Plans", type: "bar", by: "vars.plan" },
    { ...shop, title: "Monthly", type: "bar", by: "month", activities: ["paid"], period_of: "events" },
    { ...shop, title: "Daily", type: "line", metric: "events", by: "day", period: "2023-03-01..2024-02-29" },
    { ...funnel, title: "Checkout", period: "all" },
    { ...funnel, title: "By plan", split: "vars.plan" },
    { ...shop, title: "Cohorts", type: "cohort", by: "month", periods: 2, period: "all" },
    { ...shop, title: "Credit", type: "attribution", model: "last_touch", channels: ["ad", "mail"] },
    { title: "Versions", type: "pivot", stages_of: "ads", by: "version" },
  ]);
  const user = await User.create(browser, inject("console"));
  const calls: string[] = [];
  user.page.on("request", (request) => calls.push(request.url()));
  await user.open(`${basePath}/types`);
  const link = (title: string, name: string | RegExp) => card(user, title).getByRole("link", { name });
  const cell = (title: string, row: RegExp, column: number) =>
    card(user, title).getByRole("row", { name: row }).getByRole("cell").nth(column).getByRole("link");
  const paid = paths.filter((path) => hasEvent(path, "paid"));
  const valued = paid.filter(({ amount }) => amount !== undefined);
  const revenue = valued.reduce((sum, { amount = 0 }) => sum + amount, 0).toLocaleString("en");
  await link("Revenue", revenue).waitFor();
  expect(calls.filter((url) => /Dashboards\/Run|Paths\/Report/.test(url))).toHaveLength(1);
  await saveScreenshot(user, "analytics-cards");
  expect(await user.accessibilityViolations()).toEqual([]);

  await expectLinkOpens(user, link("Revenue", revenue), valued, "a sum");
  await expectLinkOpens(user, link("Rate", /%/), paid, "a rate");
  await expectLinkOpens(user, link("Rate", "42"), paths, "the base of a rate");
  const pro = card(user, "Plans").locator("dl > div", { hasText: "pro" }).getByRole("link");
  await expectLinkOpens(
    user,
    pro,
    paths.filter(({ plan }) => plan === "pro"),
    "a bar",
  );
  const inJanuary = ({ at }: Path["events"][number]) => periodOf("month", at) === "Jan 2024";
  const january = paths.filter(({ events }) => events.some((event) => event.name === "paid" && inJanuary(event)));
  await expectLinkOpens(user, link("Monthly", `Jan 2024: ${january.length}`), january, "a bar over time");

  // Every day of the year is a point, including those without events.
  await expect.poll(() => card(user, "Daily").locator("circle").count()).toBe(366);
  const busy = paths.filter(({ events }) => events.some(({ at }) => periodOf("day", at) === "3 Jan 2024"));
  await link("Daily", /\b3 Jan\b/).dispatchEvent("click");
  await user.sees(new RegExp(`^${busy.length} customers$`));
  await user.page.goBack();

  const isInTime = ({ events }: Path) => {
    const last = events.at(-1);
    return events.some(({ name, at }) => name === "cart" && last?.name === "paid" && last.at - at <= 3 * day);
  };
  const lost = paths.filter((path) => hasEvent(path, "cart") && !isInTime(path));
  const detail = (text: string) => card(user, "Checkout").getByText(text).getByRole("link");
  await expectLinkOpens(user, detail("Still in time"), [recentPath], "those who still have time");
  await expectLinkOpens(user, detail("Dropped off"), lost, "those who dropped off");
  const through = paths.filter((path) => isInTime(path) && path.plan === undefined);
  const bar = card(user, "By plan").getByRole("group", { name: "paid, Not set" });
  await expectLinkOpens(user, bar.getByRole("link"), through, "a step of a split funnel");

  const stayed = paths.filter(({ events }) => !events.slice(0, 1).every(inJanuary) && events.some(inJanuary));
  await expectLinkOpens(user, cell("Cohorts", /^Dec 2023/, 3), stayed, "a cohort");
  const newest = card(user, "Cohorts").locator("tbody tr").nth(-2).getByRole("cell");
  expect((await newest.allTextContents()).slice(1)).toEqual(["1", "100.0%*", "", ""]);

  const lastTouch = ({ events }: Path) => events.findLast(({ name }) => name === "ad" || name === "mail")?.name;
  await expectLinkOpens(
    user,
    cell("Credit", /^mail/, 1),
    paid.filter((path) => lastTouch(path) === "mail"),
    "a channel",
  );
  await expectLinkOpens(
    user,
    cell("Credit", /^No channel/, 1),
    paid.filter((path) => !lastTouch(path)),
    "no channel",
  );
  await expectLinkOpens(
    user,
    cell("Versions", /^Version 1/, 1),
    paths.filter((path) => hasEvent(path, "ad")),
    "a version",
  );

  const ordered = { ...shop, period_of: "events", activities: ["paid"] } as const;
  const perCart = {
    ...shop,
    period_of: "events",
    formula: "revenue / carts",
    terms: { revenue: { metric: "sum", variable: "amount", activities: ["paid"] }, carts: { activities: ["cart"] } },
    unit: { currency: "EUR" },
  } as const;
  const compared: Card[] = [
    { ...ordered, title: "Buyers", type: "number" },
    { ...perCart, title: "Per cart", type: "number" },
    { ...perCart, title: "Per plan", type: "pivot", by: "vars.plan" },
    { ...ordered, title: "Daily", type: "line", by: "day" },
    { ...perCart, title: "Weekly", type: "bar", by: "week" },
    { ...perCart, title: "Ranking", type: "bar", by: "vars.plan" },
    { ...funnel, title: "By plan", split: "vars.plan" },
    { ...funnel, title: "Checkout" },
    { ...shop, title: "Credit", type: "attribution", variable: "amount", unit: { currency: "EUR" } },
  ];
  await putDashboard("compared", compared, "2024-01-01..2024-01-31", "previous");
  await user.open(`${basePath}/compared`);
  const pathsWithEvent = (name: string, month: string) =>
    paths.filter(({ events }) => events.some((event) => event.name === name && periodOf("month", event.at) === month));
  const december = pathsWithEvent("paid", "Dec 2023");
  const earned = january.reduce((sum, { amount = 0 }) => sum + amount, 0);
  await card(user, "Per cart")
    .getByText(`€${(earned / pathsWithEvent("cart", "Jan 2024").length).toFixed(2)}`)
    .waitFor();
  const growth = ((january.length / december.length - 1) * 100).toFixed(1);
  await card(user, "Buyers").getByText(`+${growth}% from ${december.length}`).waitFor();
  await card(user, "Per plan")
    .getByRole("row", { name: /^pro/ })
    .locator("summary")
    .click({ position: { x: 4, y: 8 } });
  await saveScreenshot(user, "analytics-compared");
  await expectFitsPhone(user, "analytics-compared");
  expect(await user.accessibilityViolations()).toEqual([]);
  const carts = card(user, "Per plan").getByRole("listitem").filter({ hasText: "carts" }).getByRole("link");
  const proCarts = pathsWithEvent("cart", "Dec 2023").filter(({ plan }) => plan === "pro");
  await expectLinkOpens(user, carts.last(), proCarts, "the earlier value of a term");
  await expectLinkOpens(user, link("Buyers", `${december.length}`), december, "an earlier value");
  expect(user.errors).toEqual([]);
});

test("a marketer builds a dashboard, changes its period and order, and emails it", async () => {
  await api.dashboards.put({ workspace, text: "{ dashboard: other, title: Other }", actor: "Ada" });
  const user = await User.create(browser, inject("console"));
  const dialog = user.page.getByRole("dialog");
  const field = (label: string) => dialog.getByLabel(label, { exact: true });
  const confirm = async (name: string) => {
    await dialog.getByRole("button", { name, exact: true }).click();
    await dialog.waitFor({ state: "detached" });
  };
  await user.open(basePath);
  await user.click(user.button("New dashboard"));
  await user.type("Weekly sales");
  await confirm("Create dashboard");
  await user.sees("No cards yet");
  await user.pick("Period", "All time");

  await user.click(user.button("Add card"));
  await user.type("Revenue");
  await field("Metric").selectOption({ label: "Sum of a property" });
  await field("Property").selectOption({ label: "More…" });
  await field("Property").selectOption({ label: "amount (latest value)" });
  const total = paths.reduce((sum, { amount = 0 }) => sum + amount, 0).toLocaleString("en");
  await dialog.getByText(total).waitFor();
  await field("Metric").selectOption({ label: "Formula…" });
  await dialog.getByRole("group", { name: "Term 1" }).getByLabel("Name").fill("revenue");
  expect(await field("Formula").inputValue()).toBe("revenue / b");
  await field("Unit").selectOption({ label: "Currency" });
  await field("Currency").selectOption("EUR");
  await dialog.getByText(`€${(Number(total.replace(",", "")) / (paths.length + 1)).toFixed(2)}`).waitFor();
  await saveScreenshot(user, "analytics-formula");
  await expectFitsPhone(user, "analytics-formula");
  expect(await user.accessibilityViolations()).toEqual([]);
  await confirm("Add card");

  await user.click(user.button("Add card"));
  await user.type("Checkout");
  await dialog.getByRole("button", { name: "Funnel" }).click();
  await field("Data source").selectOption({ label: "shop" });
  await field("Add a step").selectOption("cart");
  await field("Add a step").selectOption("paid");
  await field("Split by").selectOption({ label: "plan" });
  await dialog.getByText("Not set").waitFor();
  await dialog.getByText("Filters and more options").click();
  await field("Only paths without").selectOption("mail");
  await saveScreenshot(user, "analytics-editor");
  expect(await user.accessibilityViolations()).toEqual([]);
  await confirm("Add card");
  await card(user, "Checkout").getByRole("button", { name: "Table" }).click();
  await card(user, "Checkout")
    .getByRole("row", { name: /^All 13 6 / })
    .waitFor();

  await user.click(user.button("Edit cards"));
  await user.click(user.button("Move Checkout earlier"));
  const titles = () => user.page.getByRole("main").getByRole("heading", { level: 2 }).allTextContents();
  await expect.poll(titles).toEqual(["Checkout", "Revenue"]);
  await saveScreenshot(user, "analytics-editing");
  await user.pick("Period", "Last year");
  await card(user, "Checkout")
    .getByText(/entered 1 Jan \d{4} to 31 Dec \d{4}/)
    .waitFor();

  await user.click(user.page.getByRole("main").getByRole("button", { name: "Settings" }));
  await field("Position").selectOption({ label: "First" });
  await field("Default period").selectOption({ label: "All time" });
  await field("Compare with").selectOption({ label: "A year earlier" });
  await saveScreenshot(user, "analytics-settings");
  await confirm("Save settings");
  await card(user, "Revenue").getByText("Not compared, because the period has no start.").waitFor();
  const tabs = user.page.getByRole("navigation", { name: "Dashboards" }).getByRole("link");
  await expect.poll(() => tabs.first().textContent()).toBe("Weekly sales");

  await user.click(user.button(/^Email$/));
  await user.type("board@example.com");
  await confirm("Send now");
  const { messages } = await api.templates.listInbox({ workspace });
  expect(messages.map(({ email }) => email?.subject)).toEqual(["Weekly sales: all time"]);
  await user.click(user.button(/^Email$/));
  await user.type("board@example.com");
  await dialog.getByRole("button", { name: "Weekly" }).click();
  await field("Day").selectOption({ label: "Friday" });
  await confirm("Save schedule");
  await user.click(user.button("Email (scheduled)"));
  await user.sees("The next report is due");
  await saveScreenshot(user, "analytics-email");
  expect(await user.accessibilityViolations()).toEqual([]);
  const { dashboards } = await api.dashboards.list({ workspace });
  expect(dashboards[0]?.schedule).toMatchObject({ to: ["board@example.com"], every: "week", day: 5, at: "08:00" });
  expect(user.errors).toEqual([]);
});

test("saved reports and funnels appear in Analytics, and a report can become a card", async () => {
  const views = {
    "Old funnel": "view=funnel&of=shop&step=cart&step=paid&mode=loose",
    "Suggested funnel": "view=funnel&of=shop",
    "Old report": "view=figures&of=shop&rows=last&columns=none&figure=ends",
  };
  for (const [name, asked] of Object.entries(views))
    await api.views.put({ workspace, name, address: `/paths#${asked}` });
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${workspace}/dashboard`);
  const through = paths.filter((path) => hasEvent(path, "cart") && hasEvent(path, "paid"));
  await card(user, "Suggested funnel").getByRole("listitem").first().waitFor();
  await saveScreenshot(user, "analytics-saved");
  await expectLinkOpens(
    user,
    card(user, "Old funnel").getByRole("listitem").last().locator("b a"),
    through,
    "a saved funnel",
  );
  await card(user, "Old report").getByRole("link", { name: "Old report" }).click();
  await user.sees("Days, weeks and months are in UTC, the workspace’s time zone.");
  await expectFitsPhone(user, "analytics-explore");
  await user.click(user.button("Add to dashboard"));
  await user.page.getByLabel("Card title").fill("Endings");
  await user.page.getByLabel("Dashboard", { exact: true }).selectOption({ label: "New dashboard…" });
  await user.page.getByLabel("Dashboard name").fill("From Explore");
  await saveScreenshot(user, "analytics-explore");
  await user.click(user.button("Add card"));
  // Buyers have not dropped off, unlike the six who only saw the ad.
  await card(user, "Endings").getByRole("row", { name: "paid 0" }).waitFor();
  await card(user, "Endings").getByRole("row", { name: "ad 6" }).waitFor();
  expect(user.errors).toEqual([]);
});
