// The text of a journey is changed by the smallest edits, whether in the drawing, in a form or in the text itself.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterEach, beforeAll, describe, expect, inject, test } from "vitest";
import { sharedBrowser } from "./browser";
import { type Api, apiOf, home } from "./server";
import { everybodyLeaves, User } from "./user";
import { send } from "./world";

const colour = readFileSync(join(home, "../examples/colour/journey.yaml"), "utf8");

const browser = await sharedBrowser();
let api: Api;

beforeAll(() => {
  api = apiOf(inject("server"));
});
afterEach(everybodyLeaves);

/** A workspace of its own, in which the colour example is live. */
async function published(workspace: string): Promise<string> {
  const endpoint = { name: "scoring", url: `${inject("console")}/score` };
  await api.journeys.putEndpoint({ workspace, endpoint, actor: "Ada" });
  await api.journeys.publish({ workspace, text: colour, actor: "Ada" });
  return `/w/${workspace}/journeys/loan`;
}

const live = async (workspace: string) => (await api.journeys.get({ workspace, journey: "loan" })).text;

/** The lines that are gone, and those that came, in their order. */
function difference(before: string, after: string) {
  const [a, b] = [before.split("\n"), after.split("\n")];
  return { gone: a.filter((line) => !b.includes(line)), come: b.filter((line) => !a.includes(line)) };
}

const card = (page: Page, stage: string) => page.locator(`[data-stage="${stage}"]`);
const row = (page: Page, stage: string, way: number) => card(page, stage).locator(`[data-way="${way}"]`);
const text = (page: Page) => page.locator(".cm-content");
/** Cards and picture have stopped moving, as they do when a form opens below: who draws an arrow waits for that. */
async function settled(page: Page) {
  await page.locator('[data-settled="true"]').waitFor();
  await page.locator(".react-flow__viewport").evaluate(async (picture: HTMLElement) => {
    let last = "";
    for (let still = 0; still < 10; still += 1) {
      await new Promise(requestAnimationFrame);
      const now = JSON.stringify(picture.getBoundingClientRect());
      if (now !== last) still = 0;
      last = now;
    }
  });
}
const leadsTo = (page: Page) => expect.poll(() => page.getByLabel("Leads to").inputValue());

describe("the builder", () => {
  test("a wait is changed in the drawing and published; its text differs in that line only", async () => {
    const user = await User.with(browser, inject("console"), { width: 1600, height: 1000 });
    await user.open(await published("wait"));
    await user.link("Edit").waitFor();
    user.begin();
    await user.click(user.link("Edit"));
    await user.click(row(user.page, "applied", 2));
    await user.click(user.page.getByLabel("Within"));
    await user.page.keyboard.press("Control+A");
    await user.type("5d");
    await row(user.page, "applied", 2).getByText("within 5d").waitFor();
    expect(user.clicks).toBeLessThanOrEqual(3);
    user.begin();
    await user.click(user.button("Publish…"));
    await user.sees("no email.opened within 5d (was: no email.opened within 3d)");
    await user.click(user.button("Publish version 2"));
    expect(user.clicks).toBe(2);
    await user.sees("Version 2 is live in all shards");
    expect(difference(colour, await live("wait"))).toEqual({
      gone: ["        within: 3d"],
      come: ["        within: 5d"],
    });
    expect(await user.barriers()).toEqual([]);
    expect(user.errors).toEqual([]);
  });

  test("an arrow is drawn with the pointer, another one is led elsewhere", async () => {
    const user = await User.with(browser, inject("console"), { width: 1900, height: 1000 });
    await user.open(`${await published("arrows")}/edit`);
    const { page } = user;
    await settled(page);
    await card(page, "live").hover();
    await card(page, "live").locator('[data-handleid="new"]').dragTo(card(page, "abandoned"));
    await row(page, "live", 2).waitFor();
    await leadsTo(page).toBe("abandoned");
    await settled(page);
    await row(page, "nudged", 2).hover();
    await row(page, "nudged", 2).locator("[data-handleid]").dragTo(card(page, "live"));
    await row(page, "nudged", 2).click();
    await leadsTo(page).toBe("live");
    // beside the cards: to a new stage, which one step takes back
    await settled(page);
    await card(page, "live").hover();
    const pane = await page.locator(".react-flow__pane").boundingBox();
    if (!pane) throw new Error("nothing is drawn");
    await card(page, "live")
      .locator('[data-handleid="new"]')
      .dragTo(page.locator(".react-flow__pane"), { targetPosition: { x: pane.width / 2, y: pane.height - 60 } });
    await card(page, "new_stage").waitFor();
    await page.keyboard.press("Control+z");
    await card(page, "new_stage").waitFor({ state: "detached" });
    await user.click(user.button("Publish…"));
    await user.click(user.button("Publish version 2"));
    await user.sees("Version 2 is live in all shards");
    expect(difference(colour, await live("arrows"))).toEqual({
      gone: ["      - { to: abandoned, after: 11d }"],
      come: ["      - { to: live, after: 11d }", "      - to: abandoned"],
    });
    expect(user.errors).toEqual([]);
  });

  test("with the keyboard alone: a stage, its name, a way, precedence, and all of it undone", async () => {
    const user = await User.with(browser, inject("console"), { width: 1600, height: 1000 });
    await user.open(`${await published("keys")}/edit`);
    const { page } = user;
    const drawing = page.getByRole("tree", { name: "Stages of Quick loan" });
    await drawing.focus();
    const chosen = (name: string | RegExp) =>
      page.getByRole("treeitem", { name, selected: true }).waitFor({ state: "attached" });
    await page.keyboard.press("ArrowDown");
    await chosen("Applied");
    await page.keyboard.press("ArrowRight");
    await chosen("Documents submitted");
    await page.keyboard.press("ArrowLeft");
    await page.keyboard.press("Shift+ArrowDown");
    await page.keyboard.press("Shift+ArrowDown");
    await chosen(/^2, Time: no email.opened/);
    await page.keyboard.press("Alt+ArrowUp");
    await chosen(/^1, Time: no email.opened/);
    await page.keyboard.press("n");
    await chosen("New stage");
    await page.keyboard.press("F2");
    await page.keyboard.type("reminded");
    await page.keyboard.press("Enter");
    await chosen("Reminded");
    await drawing.focus();
    await page.keyboard.press("t");
    await chosen(/^1, By hand/);
    await text(page).getByText("reminded").waitFor();
    // each was one step
    for (let step = 0; step < 4; step += 1) await page.keyboard.press("Control+z");
    await page.getByRole("button", { name: "Undo" }).and(page.locator(":disabled")).waitFor();
    await user.sees("Changes are saved a second after they are made.");
    expect(user.errors).toEqual([]);
  });

  test("what is wrong is named in the text, at its card and in a list; a draft survives the page", async () => {
    const user = await User.with(browser, inject("console"), { width: 1600, height: 1000 });
    const address = `${await published("wrong")}/edit`;
    await user.open(address);
    const { page } = user;
    await text(page).getByText("within: 3d").click();
    await page.keyboard.press("End");
    await page.keyboard.press("Enter");
    await page.keyboard.type("wen");
    await page.keyboard.type(": vars.amount / 2 > 1");
    await user.sees("1 problem");
    await row(page, "applied", 2).locator('[title*="wen"]').waitFor();
    await page.keyboard.press("F8");
    await user.sees(/Line 38: wen is no key of a transition/);
    await page.keyboard.press("Control+s");
    await user.sees(/Draft saved at/);
    await user.open(address);
    await text(page).getByText("wen").waitFor();
    await user.click(user.button("Discard the draft"));
    await text(page).getByText("wen").waitFor({ state: "detached" });
    expect(user.errors).toEqual([]);
  });

  test("who publishes does not overwrite what went live meanwhile", async () => {
    const user = await User.with(browser, inject("console"), { width: 1600, height: 1000 });
    await user.open(`${await published("conflict")}/edit#at=live`);
    await user.page.getByLabel("Title").fill("Running");
    await user.page.keyboard.press("Enter");
    await user.click(user.button("Publish…"));
    await user.sees("Changes to version 1");
    await api.journeys.publish({ workspace: "conflict", text: colour.replace("Quick loan", "Fast loan"), actor: "Bo" });
    await user.click(user.button("Publish version 2"));
    await user.sees("Another version went live meanwhile");
    await user.sees(/Version 2 of Bo is live now and would be replaced/);
    expect(await live("conflict")).toContain("Fast loan");
  });

  test("a new journey begins with three stages", async () => {
    const user = await User.with(browser, inject("console"), { width: 1600, height: 1000 });
    await user.open("/w/fresh/draw");
    await card(user.page, "signed_up").waitFor();
    await user.page.getByLabel("Name", { exact: true }).fill("hello");
    await user.page.keyboard.press("Enter");
    await user.click(user.button("Publish…"));
    await user.sees(/A new journey: 3 stages/);
    await user.click(user.page.getByRole("dialog").getByRole("button", { name: "Publish" }));
    await user.sees("Version 1 is live in all shards");
    expect((await api.journeys.get({ workspace: "fresh", journey: "hello" })).text).toMatch(
      /^journey: hello\ntitle: New journey\n/,
    );
    expect(user.errors).toEqual([]);
  });

  test("a pretended customer is tried with two clicks, kept as a test, and seen to end elsewhere after a change", async () => {
    const user = await User.with(browser, inject("console"), { width: 1600, height: 1400 });
    await user.open(`${await published("try")}/edit`);
    const { page } = user;
    await user.button("Publish…").waitFor();
    user.begin();
    await user.click(user.button("Try"));
    await user.click(user.button("Send web.form.submitted"));
    expect(user.clicks).toBe(2);
    const steps = page.getByRole("list", { name: "What ada does" });
    await steps.getByText("started in Applied").waitFor();
    await user.click(user.button(/^Let 3 d pass/));
    await steps.getByText(/Applied → Nudged/).waitFor();
    await user.click(user.button("Keep as a test"));
    await page.getByText("1 test passes").waitFor();
    expect(await user.barriers()).toEqual([]);
    // the journey waits longer: she is elsewhere then
    await row(page, "applied", 2).click();
    await page.getByLabel("Within").fill("5d");
    await page.getByText("1 of 1 test fails").waitFor();
    await steps.getByText(/stage/).first().waitFor();
    await user.click(user.button("Expect this instead"));
    await page.getByText("1 test passes").waitFor();
    await user.click(user.button("Publish…"));
    await page.getByRole("dialog").getByText("1 test passes").waitFor();
    await page.getByLabel("Why").fill("They need more time");
    await user.click(user.button("Publish version 2"));
    await user.sees("Version 2 is live in all shards");
    const { journey, tests } = await api.journeys.get({ workspace: "try", journey: "loan" });
    expect(journey?.versions.at(-1)?.note).toBe("They need more time");
    expect(tests).toContain("stage: applied");
    expect(user.errors).toEqual([]);
  });

  test("two people change one draft: both texts are shown, and nothing is overwritten", async () => {
    const address = `${await published("shared")}/edit#at=live`;
    const kim = await User.with(browser, inject("console"), { width: 1600, height: 1000 });
    await kim.open(address);
    await kim.page.getByLabel("Title").waitFor();
    const bo = await User.with(browser, inject("console"), { width: 1600, height: 1000, name: "Bo" });
    await bo.open(address);
    await bo.page.getByLabel("Title").fill("Running");
    await bo.sees(/Draft saved at/);
    await kim.page.getByLabel("Title").fill("Open");
    await kim.sees(/Bo changed this draft at/);
    await kim.page.getByRole("region", { name: "Bo’s" }).getByText("title: Running").waitFor();
    await kim.page.getByRole("region", { name: "Mine" }).getByText("title: Open").waitFor();
    expect(await kim.barriers()).toEqual([]);
    const draft = async () => (await api.journeys.getDraft({ workspace: "shared", journey: "loan" })).draft;
    expect((await draft())?.text).toContain("title: Running");
    await kim.click(kim.button("Keep mine"));
    await kim.sees(/Draft saved at/);
    expect((await draft())?.text).toContain("title: Open");
    // Bo changed nothing since, and is notified
    await bo.sees(/Kim saved a newer one at/);
    await bo.click(bo.button("Show it"));
    await text(bo.page).getByText("title: Open").waitFor();
    expect([...kim.errors, ...bo.errors]).toEqual([]);
  });

  test("recorded signals show what a change would have done", async () => {
    const address = await published("replay");
    const who = ["ann", "bob", "cy"];
    await send(
      api,
      who.map((name) => ({
        who: name,
        by: "application_id",
        type: "web.form.submitted",
        data: { form: "loan", application_id: name },
        ago: 4,
      })),
      "replay",
    );
    const user = await User.with(browser, inject("console"), { width: 1600, height: 1000 });
    await user.open(`${address}/edit#at=applied/2`);
    await user.page.getByLabel("Within").fill("9d");
    await user.click(user.button("Publish…"));
    await user.sees("The 3 customers inside stay on the version that they are on.");
    await user.click(user.button("Replay recorded signals"));
    await user.sees("3 customers would be elsewhere");
    expect(await user.barriers()).toEqual([]);
    expect(user.errors).toEqual([]);
  });
});
