// Saves screenshots of every page into pictures/, in both themes: empty, with data, and with the server down. Review
// them before submitting a change.
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, test } from "vitest";
import { launch } from "../support/browser";
import { consoleDirectory, type Receiver, type Sojourn, startReceiver, startSojourn } from "../support/server";
import { User } from "../support/user";
import { seed, workspace } from "../support/world";

const folder = join(consoleDirectory, "pictures");

let browser: Browser;
let receiver: Receiver;

beforeAll(async () => {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  browser = await launch();
  receiver = await startReceiver();
});

afterAll(async () => {
  await browser.close();
  await receiver.stop();
});

const basePath = `/w/${workspace}`;

/** An address, and the buttons that are clicked there. */
type PageVisit = string | readonly [address: string, ...buttons: (string | RegExp)[]];

const commonPages: Record<string, PageVisit> = {
  home: `${basePath}/`,
  paths: `${basePath}/paths`,
  analytics: `${basePath}/paths#view=figures`,
  dashboard: `${basePath}/dashboard`,
  journeys: `${basePath}/journeys`,
  executions: `${basePath}/executions`,
  customers: `${basePath}/customers`,
  draw: `${basePath}/draw`,
  templates: `${basePath}/templates`,
  template: `${basePath}/templates/welcome`,
  transactional: `${basePath}/transactional`,
  inbox: `${basePath}/inbox`,
  suppressions: `${basePath}/suppressions`,
  messaging: `${basePath}/settings/messaging`,
  tasks: `${basePath}/tasks`,
  imports: `${basePath}/imports`,
  enrol: `${basePath}/customers/enrol`,
  catalogue: `${basePath}/signals/types`,
  "signal-type": `${basePath}/signals/types#type=web.signup`,
  feed: `${basePath}/signals/live`,
  signals: `${basePath}/signals`,
  hooks: `${basePath}/hooks`,
  hook: [`${basePath}/hooks`, "New webhook…"],
  cluster: "/cluster",
  identity: `${basePath}/settings/identity`,
  endpoints: `${basePath}/settings/endpoints`,
  me: `${basePath}/settings/me`,
  licences: `${basePath}/settings/licences`,
  nowhere: `${basePath}/nothing`,
};

const detailPages: Record<string, PageVisit> = {
  "home-week": `${basePath}/#period=week`,
  "paths-time": `${basePath}/paths#measure=median&at=web.signup`,
  "paths-whole": `${basePath}/paths#view=paths`,
  "paths-flow": `${basePath}/paths#view=flow`,
  "paths-funnel": `${basePath}/paths#view=funnel`,
  "paths-waits": `${basePath}/paths#view=waits`,
  "paths-compare": `${basePath}/paths#view=compare&group={"has":"web.email.confirmed"}`,
  "paths-conformance": `${basePath}/paths#view=conformance&model=loan`,
  "paths-journey": [`${basePath}/paths#view=paths`, /^Create a journey/],
  "analytics-lines": `${basePath}/paths#view=figures&stages=loan&as=drawing`,
  journey: `${basePath}/journeys/loan#at=applied`,
  "journey-time": `${basePath}/journeys/loan#show=time`,
  builder: `${basePath}/journeys/loan/edit#at=applied/2`,
  try: `${basePath}/journeys/loan/edit#at=applied&try=2`,
  publish: [`${basePath}/journeys/loan/edit`, "Publish…", "Replay recorded signals"],
  move: [`${basePath}/customers#email=ada@example.com`, "Move…"],
  "journey-table": `${basePath}/journeys/welcome#as=table`,
  nobody: `${basePath}/executions#journey=loan&stage=applied&incident=yes`,
  filtered: `${basePath}/executions#journey=loan&stage=applied&status=active`,
  customer: `${basePath}/customers#email=ada@example.com`,
  failed: `${basePath}/customers#email=finn@example.com`,
  ended: `${basePath}/customers#email=cleo@example.com`,
  "no-customer": `${basePath}/customers#email=nobody@example.com`,
  "endpoints-failed": `${basePath}/settings/endpoints#at=scoring`,
  shard: "/cluster#shard=3",
};

/** The saved reports that the dashboard shows. */
const savedReports = [
  ["Time in stage", "stages=loan&figure=wait"],
  ["Customers by week", "rows=activity&columns=week&as=drawing"],
] as const;

async function saveScreenshot(user: User, name: string) {
  const { page } = user;
  await page.locator("h1").waitFor();
  // A CSS selector also finds loading indicators inside diagrams, which are hidden from role queries.
  await page.locator('[aria-label="Loading"]').first().waitFor({ state: "detached" });
  await page.getByText("run through both texts").waitFor({ state: "detached" });
  // Wait briefly for the last responses. A page that watches a customer is never idle.
  await page.waitForLoadState("networkidle", { timeout: 1_000 }).catch(() => undefined);
  // Grow the viewport to fit a long page, up to a limit.
  const { width, height } = page.viewportSize() ?? { width: 1280, height: 800 };
  const whole = await page.evaluate(() => document.documentElement.scrollHeight);
  await page.setViewportSize({ width, height: Math.min(whole, width < 600 ? 1_400 : 1_200) });
  await page.screenshot({ path: join(folder, `${name}.png`) });
  await page.setViewportSize({ width, height });
}

async function screenshotPages(
  url: string,
  pages: Record<string, PageVisit>,
  state: string,
  { width = 1280, broken = false }: { width?: number; broken?: boolean } = {},
) {
  for (const dark of [false, true]) {
    const user = await User.create(browser, url, { dark, width });
    if (broken) await user.page.route("**/sojourn.v1.*/*", (route) => route.abort("connectionrefused"));
    for (const [name, shown] of Object.entries(pages)) {
      const [address, ...buttons] = typeof shown === "string" ? [shown] : shown;
      await user.open(address);
      // The buttons don't appear while the server is down.
      if (!broken) for (const button of buttons) await user.button(button).click();
      await saveScreenshot(user, `${name}-${state}-${dark ? "dark" : "light"}${width === 1280 ? "" : `-${width}`}`);
    }
    await user.leave();
  }
}

async function withFreshServer(then: (sojourn: Sojourn) => Promise<void>) {
  const sojourn = await startSojourn();
  try {
    await then(sojourn);
  } finally {
    await sojourn.stop();
  }
}

test("screenshots of every page with data", { timeout: 600_000 }, () =>
  withFreshServer(async ({ api, page }) => {
    await seed(api, receiver, { crowd: 2_000, applications: 400 });
    const { text, tests } = await api.journeys.get({ workspace, journey: "loan" });
    const draft = { text: text.replace(" within: 3d", " within: 5d"), tests, baseVersion: 1, actor: "Kim" };
    await api.journeys.putDraft({ workspace, journey: "loan", ...draft });
    for (const [name, asked] of savedReports) {
      await api.views.put({ workspace, name, address: `/paths#view=figures&${asked}`, actor: "Kim" });
    }
    await screenshotPages(page, { ...commonPages, ...detailPages }, "full");
    await screenshotPages(page, { ...commonPages, ...detailPages }, "full", { width: 320 });
  }),
);

test("screenshots of every page without data", { timeout: 300_000 }, () =>
  withFreshServer(({ page }) => screenshotPages(page, commonPages, "empty")),
);

// The page was loaded, and the server behind it is gone.
test("screenshots of every page with the server down", { timeout: 300_000 }, () =>
  withFreshServer(({ page }) => screenshotPages(page, { ...commonPages, ...detailPages }, "broken", { broken: true })),
);
