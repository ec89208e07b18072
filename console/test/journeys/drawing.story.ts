// The journey diagram: end stages, zoom levels, and panning a large journey.
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";

const browser = await sharedBrowser();

afterEach(releaseAllUsers);

function largeJourney(stages: number): string {
  const lines = Array.from({ length: stages }, (_, at) => {
    const next = `{ to: s${(at + 1) % stages}, on: a.b }`;
    return `  - { stage: s${at}, transitions: [${next}, { to: s${(at * 7 + 3) % stages}, after: 3d }] }`;
  });
  return `journey: large\nentry: [{ on: a.b }]\nstages:\n${lines.join("\n")}\n`;
}

test("the journey diagram shows counts per stage and lists a stage's customers, two clicks from Home", async () => {
  const user = await User.create(browser, inject("console"), { developer: true });
  await user.open("/");
  const journey = user.page.getByRole("row").filter({ hasText: "From sign-up to first order" });
  await journey.waitFor();
  user.resetClickCount();
  await user.click(journey.getByRole("link", { name: "From sign-up to first order" }));
  const waiting = user.page.locator('[data-box="choice confirmed"] [data-figure=waiting] a');
  const here = Number(await waiting.locator("b").textContent());
  expect(here).toBeGreaterThan(0);
  await user.click(waiting);
  expect(user.clicks).toBe(2);
  await user.sees(`${here} records`);
  await expect.poll(() => user.page.locator("tbody tr").count()).toBe(here);

  await user.page.goBack();
  await user.button("Stages").click();
  await user.page.locator('[data-stage="confirmed"] a', { hasText: String(here) }).click();
  await user.sees(`${here} records`);
  expect(user.errors).toEqual([]);
});

test("a diagram of 500 stages and 1,000 arrows pans without re-rendering", { tags: ["slow"] }, async () => {
  const workspace = "large";
  await apiOf(inject("server")).journeys.publish({ workspace, text: largeJourney(500), actor: "Ada" });
  const user = await User.create(browser, inject("console"), { width: 1500, height: 900 });
  const { page } = user;
  // Function calls measure the page's work on any machine. `npm run frames` measures its speed.
  const session = await page.context().newCDPSession(page);
  await session.send("Profiler.enable");
  await session.send("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
  const callsSinceLast = async () => {
    const { result } = await session.send("Profiler.takePreciseCoverage");
    const functions = result.flatMap((script) => script.functions);
    return functions.reduce((sum, { ranges }) => sum + (ranges[0]?.count ?? 0), 0);
  };
  await user.open(`/w/${workspace}/journeys/large`);
  await page.locator('[data-stage="s499"]').waitFor();
  expect(await page.locator("[data-stage]").count()).toBe(500);
  const pane = await page.locator(".react-flow").boundingBox();
  if (!pane) throw new Error("nothing is drawn");
  const [x, y] = [pane.x + pane.width / 2, pane.y + pane.height / 2];
  await page.mouse.move(x, y);
  await page.mouse.down();
  await page.mouse.move(x + 10, y + 10);
  await callsSinceLast();
  const moves = 30;
  for (let at = 0; at < moves; at += 1) {
    await page.mouse.move(x + 200 * Math.sin(at / 5), y + 100 * Math.cos(at / 5));
    await page.evaluate(() => new Promise((done) => requestAnimationFrame(done)));
  }
  const each = (await callsSinceLast()) / moves;
  await page.mouse.up();
  await session.detach();
  // A move takes about 90,000 calls, or 580,000 if it renders every card again.
  expect(each).toBeGreaterThan(1_000);
  expect(each).toBeLessThan(150_000);
  expect(user.errors).toEqual([]);
});

test("an end stage with many incoming transitions is drawn only when selected, and zooming out leaves only titles", async () => {
  const stages = ["a", "b", "c", "d", "e"].map(
    (name, at, all) =>
      `  - { stage: ${name}, transitions: [{ to: ${all[at + 1] ?? "won"}, on: x.y }, { to: lost, after: 3d }] }`,
  );
  const text = `journey: ends\nentry: [{ on: x }]\nstages:\n${stages.join("\n")}\n  - { stage: won, end: converted }\n  - { stage: lost, end: lost }\n`;
  await apiOf(inject("server")).journeys.publish({ workspace: "ends", text, actor: "Ada" });
  const user = await User.create(browser, inject("console"), { width: 1500, height: 900 });
  await user.open("/w/ends/journeys/ends#as=drawing");
  const { page } = user;
  await page.locator('[data-stage="a"]').waitFor();
  expect(await page.locator('[data-stage="lost"]').count()).toBe(0);
  await page.locator('[data-stage="a"] [data-way="2"]').getByText("Lost").waitFor();
  // It opens at full size, with a minimap for as long as it does not fit.
  await page.setViewportSize({ width: 1500, height: 700 });
  await page.locator("[data-minimap]").waitFor();
  expect((await page.locator('[data-stage="a"]').boundingBox())?.width).toBe(288);
  const drawing = page.getByRole("tree");
  await drawing.press("0");
  await page.locator("[data-minimap]").waitFor({ state: "detached" });
  await drawing.focus();
  await page.keyboard.press("End");
  await page.locator('[data-stage="lost"]').waitFor();
  for (let at = 0; at < 3; at += 1) await page.keyboard.press("-");
  await page.locator('[data-stage="a"] [data-way="2"]').waitFor({ state: "hidden" });
  await page.keyboard.press("1");
  await page.locator('[data-stage="a"] [data-way="2"]').waitFor();
  expect(user.errors).toEqual([]);
});
