// Records: executions and paths by period, files with every row, and the export of history.
import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { binary, consoleDirectory, type Sojourn, startSojourn } from "../support/server";
import { releaseAllUsers, User } from "../support/user";

const browser = await sharedBrowser();
const run = promisify(execFile);
let server: Sojourn;
let folder = "";

const journey = `
journey: shop
entry: [{ on: shop.opened }]
stages:
  - { stage: browsing, transitions: [{ to: paid, on: shop.paid }] }
  - { stage: paid, end: converted }
`;
const definition = `
paths: sessions
stages: [{ stage: bought, on: web.bought }]
touchpoints: ["web.*"]
ends: { after: 1h }
repeats: keep
`;

/** More than the first page of either list. */
const CUSTOMER_COUNT = ["007", "+15550100", "=1+1", "<a&b>_x0041_", ...Array.from({ length: 246 }, (_, n) => `c${n}`)];

beforeAll(async () => {
  server = await startSojourn("--shards", "2");
  folder = await mkdtemp(join(tmpdir(), "records-"));
  await server.api.journeys.publish({ text: journey, actor: "Kim" });
  await server.api.paths.publishDefinition({ text: definition, actor: "Kim" });
  const signal = (value: string, type: string, time: string) => ({
    id: `${type} ${time}`,
    source: "shop",
    type,
    time: BigInt(Date.parse(time)) * 1000n,
    identifiers: [{ name: "id", value }],
  });
  const signals = CUSTOMER_COUNT.flatMap((name, n) => [
    signal(name, "shop.opened", n < 10 ? "2026-03-01T12:00:00Z" : "2026-03-10T12:00:00Z"),
    // Each bit of the customer's number is a page, so that every path is different.
    ...[...n.toString(2)].map((bit, at) => signal(name, `web.page${bit}`, `2026-03-01T12:0${at}:00Z`)),
    ...(n < 10 ? [signal(name, "web.page0", "2026-03-10T12:00:00Z")] : []),
  ]);
  for (let at = 0; at < signals.length; at += 500)
    await server.api.signals.sendBatch({ signals: signals.slice(at, at + 500) });
}, 120_000);
afterEach(releaseAllUsers);
afterAll(async () => {
  await server.stop();
  await rm(folder, { recursive: true });
});

async function downloadFile(user: User, button: string | RegExp): Promise<string> {
  const downloading = user.page.waitForEvent("download");
  await user.click(user.button(button));
  const download = await downloading;
  const path = join(folder, download.suggestedFilename());
  await download.saveAs(path);
  return path;
}

const rowsIn = async (path: string) => (await readFile(path, "utf8")).trim().split("\n").slice(1);

/** One column of a file as DuckDB or openpyxl reads it; `undefined` without the test tools' Python. */
async function column(path: string, name: string): Promise<unknown[] | undefined> {
  const python = process.env.SOJOURN_PYTHON;
  if (python === undefined) {
    console.warn("skipped: reading a saved file: SOJOURN_PYTHON names no interpreter");
    return undefined;
  }
  const reading = run(python, [join(consoleDirectory, "../chaos-tests/python/read_export.py")]);
  reading.child.stdin?.end(JSON.stringify({ rows: path }));
  return (JSON.parse((await reading).stdout) as Record<string, unknown>[]).map((row) => row[name]);
}

async function saveScreenshot({ page }: User, name: string) {
  if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, `${name}.png`) });
}

test("executions are filtered by period, and their export includes every match with identifiers as text", async () => {
  const user = await User.create(browser, server.page);
  await user.open("/w/default/executions");
  await user.sees("250 records");
  expect(await rowsIn(await downloadFile(user, "Export CSV"))).toHaveLength(250);
  const workbook = await downloadFile(user, "Export Excel");
  const names = await column(workbook, "Customer");
  // openpyxl leaves Excel's escapes in inline strings.
  if (names)
    expect(names.map((name) => (name as string).replace("_x005f_", "_")).toSorted()).toEqual(CUSTOMER_COUNT.toSorted());
  const times = await column(workbook, "Started (UTC)");
  if (times) expect(new Set(times)).toEqual(new Set(["2026-03-01 12:00:00", "2026-03-10 12:00:00"]));

  await user.pick("Add a filter", "Period…");
  await user.page.getByLabel("Last day").fill("2026-03-05");
  expect(await user.accessibilityViolations()).toEqual([]);
  await saveScreenshot(user, "records-period");
  await user.click(user.button("Add period"));
  await user.sees(/^10 records$/);
  expect(await rowsIn(await downloadFile(user, "Export CSV"))).toHaveLength(10);

  await user.open("/w/default/executions#started=2026-03-01T12:00:00.001Z..2026-03-10T12:00:00.001Z");
  await user.sees(/^240 records$/);
  await saveScreenshot(user, "records-executions");
  expect(user.errors).toEqual([]);
});

test(
  "the list of paths shows start times, counts paths and customers separately, and exports every row",
  { tags: ["slow"] },
  async () => {
    const user = await User.create(browser, server.page);
    await user.open("/w/default/executions");
    await user.click(user.button("In paths"));
    await user.sees(/^250 customers; showing the 100/);
    await user.pick("Data source", "sessions");
    await user.sees(/^260 paths of 250 customers/);
    await user.page.getByRole("columnheader", { name: "Started" }).waitFor();
    expect(await user.accessibilityViolations()).toEqual([]);
    await saveScreenshot(user, "records-paths");
    expect(await rowsIn(await downloadFile(user, "Export CSV"))).toHaveLength(260);

    await user.open("/w/default/records#of=sessions&since=2026-03-05");
    await user.sees(/^10 customers$/);
    await user.open("/w/default/paths#of=sessions&view=paths&repeats=yes");
    await user.sees(/^250 distinct paths/);
    expect(await rowsIn(await downloadFile(user, "Export CSV"))).toHaveLength(250);
    await user.open("/w/default/paths#view=conformance&repeats=yes");
    await user.page.getByRole("columnheader", { name: "Deviations" }).waitFor();
    const deviations = await user.page.locator("tbody tr").count();
    expect(await rowsIn(await downloadFile(user, "Export CSV"))).toHaveLength(deviations);
    expect(user.errors).toEqual([]);
  },
);

test("history can be exported in every format, and an export can resume from a saved position", async () => {
  const user = await User.create(browser, server.page);
  await user.open("/w/default/executions#journey=shop");
  await user.click(user.link("Export history"));
  for (const format of ["xlsx", "parquet", "jsonl"]) {
    await user.page.getByLabel("Format").selectOption(format);
    const stages = await column(await downloadFile(user, /^Export$/), "stage");
    await user.sees("Exported 250 rows.");
    if (stages) expect(stages).toEqual(CUSTOMER_COUNT.map(() => "browsing"));
  }
  await user.click(user.page.getByText("Position for the next export"));
  const position = (await user.page.getByText(/^pos_/).textContent()) ?? "";
  expect(await user.accessibilityViolations()).toEqual([]);
  await saveScreenshot(user, "records-export");

  const identifiers = [{ name: "id", value: "007" }];
  await server.api.signals.send({ signal: { id: "paid", source: "shop", type: "shop.paid", identifiers } });
  await user.page.getByLabel("Only changes since").fill(position);
  await user.page.getByLabel("Format").selectOption("csv");
  expect(await rowsIn(await downloadFile(user, /^Export$/))).toEqual([
    expect.stringContaining(",007,,1,browsing,left,"),
    expect.stringContaining(",007,,2,paid,final,"),
  ]);
  expect(user.errors).toEqual([]);
  await user.page.getByLabel("Table").selectOption("signals");
  await user.click(user.button(/^Export$/));
  await user.sees(/it was of another table/);

  const audit = await run(binary(), ["--server", server.url, "audit", "list", "--operation", "Exports.Download"]);
  expect(audit.stdout.match(/Exports\.Download/g)).toHaveLength(4);
});
