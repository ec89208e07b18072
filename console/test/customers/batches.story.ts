// Batches: the dry run and start from Records, progress, pausing, cancelling and the results file.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { type Sojourn, startSojourn } from "../support/server";
import { releaseAllUsers, User } from "../support/user";

const browser = await sharedBrowser();
let server: Sojourn;

const journey = `
journey: trial
title: Free trial
entry: [{ on: web.started }]
stages:
  - { stage: waiting, title: Not paid yet, transitions: [{ to: reminded, on: app.nudge }] }
  - { stage: reminded, transitions: [{ to: paid, on: shop.paid }] }
  - { stage: paid, end: converted }
`;

const signal = (type: string, n: number) => ({
  id: type,
  source: "shop",
  type,
  identifiers: [{ name: "id", value: `c${n}` }],
});

const count = async (stage: string) => (await server.api.executions.count({ filter: { stages: [stage] } })).count;

beforeAll(async () => {
  server = await startSojourn("--shards", "2");
  await server.api.journeys.publish({ text: journey, actor: "Kim" });
  await server.api.signals.sendBatch({ signals: Array.from({ length: 250 }, (_, n) => signal("web.started", n)) });
  await server.api.signals.sendBatch({ signals: Array.from({ length: 10 }, (_, n) => signal("app.nudge", n)) });
}, 120_000);
afterEach(releaseAllUsers);
afterAll(() => server.stop());

async function checkAccessibility(user: User, name: string) {
  expect(await user.accessibilityViolations()).toEqual([]);
  if (process.env.PICTURES) await user.page.screenshot({ path: join(process.env.PICTURES, `${name}.png`) });
}

test("all matching records are moved by a batch that can be paused, and its results can be saved", async () => {
  const user = await User.create(browser, server.page);
  await user.open("/w/default/executions#journey=trial&stage=waiting");
  await user.click(user.button("Change all…"));
  await user.sees("Dry run: 240 records.");
  await user.page.getByRole("dialog").getByRole("row", { name: "Free trial Not paid yet 240" }).waitFor();
  await user.page.getByLabel("Operation").selectOption("override");
  await user.page.getByLabel("Next stage").selectOption("paid");
  await user.page.getByLabel("Records per second").fill("2");
  await user.page.getByLabel("Reason").fill("Paid by invoice");
  await checkAccessibility(user, "batch-dialog");
  await user.click(user.button("Move 240 records"));
  await user.sees(/^\d+ done$/);
  await user.sees("journey: Free trial · stage: Not paid yet");

  await user.click(user.button("Pause…"));
  await user.click(user.button("Pause batch"));
  await user.sees(/^Paused$/);
  await user.click(user.button("Resume…"));
  await user.page.getByLabel("Records per second").fill("1000");
  await checkAccessibility(user, "batch-resume");
  await user.click(user.button("Resume batch"));
  await user.sees(/^Completed$/);
  await user.sees("240 done");
  expect([await count("paid"), await count("reminded")]).toEqual([240n, 10n]);

  const downloading = user.page.waitForEvent("download");
  await user.click(user.button("Export CSV"));
  const rows = (await readFile(await (await downloading).path(), "utf8")).trim().split("\n");
  expect(rows.filter((row) => row.includes("done"))).toHaveLength(240);
  await checkAccessibility(user, "batch");
  expect(user.errors).toEqual([]);
});

test("a batch is cancelled from the list", async () => {
  await server.api.signals.sendBatch({
    signals: Array.from({ length: 200 }, (_, n) => signal("web.started", 250 + n)),
  });
  const user = await User.create(browser, server.page);
  await user.open("/w/default/executions");
  await user.click(user.button("Change all…"));
  await user.page.getByLabel("Records per second").fill("1");
  await user.page.getByLabel("Reason").fill("Outage");
  await user.click(user.button(/^Pause \d+ records$/));
  await user.sees(/^Running$/);
  await user.click(user.link("All batches"));
  await user.sees("Outage");
  await checkAccessibility(user, "batches");
  await user.click(user.button("Cancel…"));
  await user.click(user.button("Cancel batch"));
  await user.sees(/^Cancelled$/);
  expect(user.errors).toEqual([]);
});
