// Saves screenshots of every page into pictures/, in both themes: empty, with data, and with the server down. Review
// them before submitting a change.
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, test } from "vitest";
import { launch } from "./browser";
import { home, type Receiver, type Sojourn, startReceiver, startSojourn } from "./server";
import { User } from "./user";
import { seed, workspace } from "./world";

const folder = join(home, "pictures");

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

const here = `/w/${workspace}`;

/** An address, and the buttons that are clicked there. */
type Shown = string | readonly [address: string, ...buttons: (string | RegExp)[]];

const common: Record<string, Shown> = {
  home: `${here}/`,
  paths: `${here}/paths`,
  analytics: `${here}/paths#view=figures`,
  dashboard: `${here}/dashboard`,
  journeys: `${here}/journeys`,
  executions: `${here}/executions`,
  customers: `${here}/customers`,
  draw: `${here}/draw`,
  templates: `${here}/templates`,
  template: `${here}/templates/welcome`,
  inbox: `${here}/inbox`,
  suppressions: `${here}/suppressions`,
  messaging: `${here}/settings/messaging`,
  tasks: `${here}/tasks`,
  enrol: `${here}/customers/enrol`,
  catalogue: `${here}/signals/types`,
  "signal-type": `${here}/signals/types#type=web.signup`,
  feed: `${here}/signals/live`,
  signals: `${here}/signals`,
  hooks: `${here}/hooks`,
  hook: [`${here}/hooks`, "New webhook…"],
  cluster: "/cluster",
  identity: `${here}/settings/identity`,
  endpoints: `${here}/settings/endpoints`,
  me: `${here}/settings/me`,
  licences: `${here}/settings/licences`,
  nowhere: `${here}/nothing`,
};

const inside: Record<string, Shown> = {
  "home-week": `${here}/#period=week`,
  "paths-time": `${here}/paths#measure=median&at=web.signup`,
  "paths-whole": `${here}/paths#view=paths`,
  "paths-flow": `${here}/paths#view=flow`,
  "paths-funnel": `${here}/paths#view=funnel`,
  "paths-waits": `${here}/paths#view=waits`,
  "paths-compare": `${here}/paths#view=compare&group={"has":"web.email.confirmed"}`,
  "paths-conformance": `${here}/paths#view=conformance&model=loan`,
  "paths-journey": [`${here}/paths#view=paths`, /^Create a journey/],
  "analytics-lines": `${here}/paths#view=figures&stages=loan&as=drawing`,
  journey: `${here}/journeys/loan#at=applied`,
  "journey-time": `${here}/journeys/loan#show=time`,
  builder: `${here}/journeys/loan/edit#at=applied/2`,
  try: `${here}/journeys/loan/edit#at=applied&try=2`,
  publish: [`${here}/journeys/loan/edit`, "Publish…", "Replay recorded signals"],
  move: [`${here}/customers#email=ada@example.com`, "Move…"],
  "journey-table": `${here}/journeys/welcome#as=table`,
  nobody: `${here}/executions#journey=loan&stage=applied&incident=yes`,
  filtered: `${here}/executions#journey=loan&stage=applied&status=active`,
  customer: `${here}/customers#email=ada@example.com`,
  failed: `${here}/customers#email=finn@example.com`,
  ended: `${here}/customers#email=cleo@example.com`,
  "no-customer": `${here}/customers#email=nobody@example.com`,
  "endpoints-failed": `${here}/settings/endpoints#at=scoring`,
  shard: "/cluster#shard=3",
};

/** The saved reports that the dashboard shows. */
const saved = [
  ["Time in stage", "stages=loan&figure=wait"],
  ["Customers by week", "rows=activity&columns=week&as=drawing"],
] as const;

async function save(user: User, name: string) {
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

async function tour(
  url: string,
  pages: Record<string, Shown>,
  state: string,
  { width = 1280, broken = false }: { width?: number; broken?: boolean } = {},
) {
  for (const dark of [false, true]) {
    const user = await User.with(browser, url, { dark, width });
    if (broken) await user.page.route("**/sojourn.v1.*/*", (route) => route.abort("connectionrefused"));
    for (const [name, shown] of Object.entries(pages)) {
      const [address, ...buttons] = typeof shown === "string" ? [shown] : shown;
      await user.open(address);
      // The buttons don't appear while the server is down.
      if (!broken) for (const button of buttons) await user.button(button).click();
      await save(user, `${name}-${state}-${dark ? "dark" : "light"}${width === 1280 ? "" : `-${width}`}`);
    }
    await user.leave();
  }
}

async function fresh(then: (sojourn: Sojourn) => Promise<void>) {
  const sojourn = await startSojourn();
  try {
    await then(sojourn);
  } finally {
    await sojourn.stop();
  }
}

test("full", { timeout: 600_000 }, () =>
  fresh(async ({ api, page }) => {
    await seed(api, receiver, { crowd: 2_000, applications: 400 });
    const { text, tests } = await api.journeys.get({ workspace, journey: "loan" });
    const draft = { text: text.replace("within: 3d", "within: 5d"), tests, baseVersion: 1, actor: "Kim" };
    await api.journeys.putDraft({ workspace, journey: "loan", ...draft });
    for (const [name, asked] of saved) {
      await api.views.put({ workspace, name, address: `/paths#view=figures&${asked}`, actor: "Kim" });
    }
    await tour(page, { ...common, ...inside }, "full");
    await tour(page, { ...common, ...inside }, "full", { width: 320 });
  }),
);

test("empty", { timeout: 300_000 }, () => fresh(({ page }) => tour(page, common, "empty")));

// The page was loaded, and the server behind it is gone.
test("broken", { timeout: 300_000 }, () =>
  fresh(({ page }) => tour(page, { ...common, ...inside }, "broken", { broken: true })),
);
