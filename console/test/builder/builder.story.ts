// Editing a published journey on the canvas, in a form or in the code changes only the lines concerned.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterEach, beforeAll, describe, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { stepButton } from "../support/canvas";
import { type Api, apiOf, consoleDirectory } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { send } from "../support/world";

const colourExample = readFileSync(join(consoleDirectory, "../examples/colour/journey.yaml"), "utf8");

const browser = await sharedBrowser();
let api: Api;

beforeAll(() => {
  api = apiOf(inject("server"));
});
afterEach(releaseAllUsers);

/** Publishes the journey in examples/colour to a workspace. */
async function publishExample(workspace: string): Promise<string> {
  const endpoint = { name: "scoring", url: `${inject("console")}/score` };
  await api.journeys.putEndpoint({ workspace, endpoint, actor: "Ada" });
  for (const name of ["welcome", "reminder"])
    await api.templates.put({ workspace, name, text: `Subject: ${name}\n\nHello`, actor: "Ada" });
  await api.journeys.publish({ workspace, text: colourExample, actor: "Ada" });
  return `/w/${workspace}/journeys/loan`;
}

const liveJourney = async (workspace: string) => (await api.journeys.get({ workspace, journey: "loan" })).text;

/** The removed and added lines, in order. */
function lineDifference(before: string, after: string) {
  const [a, b] = [before.split("\n"), after.split("\n")];
  return { gone: a.filter((line) => !b.includes(line)), come: b.filter((line) => !a.includes(line)) };
}

const card = (page: Page, stage: string) => page.locator(`[data-stage="${stage}"]`);
const row = (page: Page, stage: string, way: number) => card(page, stage).locator(`[data-way="${way}"]`);
const codeEditor = (page: Page) => page.locator(".cm-content");
/** Waits until the canvas stops moving, for example after a form opens, so that a drag hits its target. */
async function waitForCanvas(page: Page) {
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
const expectNextStage = (page: Page) => expect.poll(() => page.getByLabel("Next stage").inputValue());

describe("the builder", () => {
  test("changing a wait on the canvas and publishing changes only that line of the YAML", async () => {
    const user = await User.create(browser, inject("console"), { width: 1600, height: 1000 });
    await user.open(await publishExample("wait"));
    await user.link("Edit").waitFor();
    user.resetClickCount();
    await user.click(user.link("Edit"));
    await user.click(stepButton(user.page, /within 3 days/));
    await user.click(user.page.getByLabel("Within", { exact: true }));
    await user.page.keyboard.press("Control+A");
    await user.type("5");
    await stepButton(user.page, /within 5 days/).waitFor();
    expect(user.clicks).toBeLessThanOrEqual(3);
    user.resetClickCount();
    await user.click(user.button("Publish…"));
    await user.sees(
      "Doesn’t open an email of this journey within 5 days (was: Doesn’t open an email of this journey within 3 days)",
    );
    await user.click(user.button("Publish version 2"));
    expect(user.clicks).toBe(2);
    await user.sees("Version 2 is live");
    expect(lineDifference(colourExample, await liveJourney("wait"))).toEqual({
      gone: ["        within: 3d"],
      come: ["        within: 5d"],
    });
    expect(await user.accessibilityViolations()).toEqual([]);
    expect(user.errors).toEqual([]);
  });

  test("transitions are added and redirected by dragging", async () => {
    const user = await User.create(browser, inject("console"), { width: 1900, height: 1400 });
    await user.open(`${await publishExample("arrows")}/edit#view=stages`);
    const { page } = user;
    await waitForCanvas(page);
    await card(page, "live").hover();
    await card(page, "live").locator('[data-handleid="new"]').dragTo(card(page, "abandoned"));
    await row(page, "live", 2).waitFor();
    await expectNextStage(page).toBe("abandoned");
    // The trigger is still blank, and has the focus.
    await user.sees("Enter a signal.");
    await page.keyboard.type("loan.closed\n");
    await waitForCanvas(page);
    await row(page, "nudged", 2).hover();
    await row(page, "nudged", 2).locator("[data-handleid]").dragTo(card(page, "live"));
    await row(page, "nudged", 2).click();
    await expectNextStage(page).toBe("live");
    // Dropping an arrow on empty canvas creates a stage, and one undo removes it.
    await waitForCanvas(page);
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
    await user.sees("Version 2 is live");
    expect(lineDifference(colourExample, await liveJourney("arrows"))).toEqual({
      gone: ["      - { to: abandoned, after: 11d }"],
      come: ["      - { to: live, after: 11d }", "      - to: abandoned", "        on: loan.closed"],
    });
    expect(user.errors).toEqual([]);
  });

  test("stages and transitions can be added, edited and undone using only the keyboard", async () => {
    const user = await User.create(browser, inject("console"), { width: 1600, height: 1000 });
    await user.open(`${await publishExample("keys")}/edit#view=stages`);
    const { page } = user;
    const drawing = page.getByRole("tree", { name: "Stages of Quick loan" });
    await drawing.focus();
    const waitForSelection = (name: string | RegExp) =>
      page.getByRole("treeitem", { name, selected: true }).waitFor({ state: "attached" });
    await page.keyboard.press("ArrowDown");
    await waitForSelection(/^Applied/);
    await page.keyboard.press("ArrowRight");
    await waitForSelection("Documents submitted");
    await page.keyboard.press("ArrowLeft");
    await page.keyboard.press("Shift+ArrowDown");
    await page.keyboard.press("Shift+ArrowDown");
    await waitForSelection(/^2, Time: Doesn’t open an email/);
    await page.keyboard.press("Alt+ArrowUp");
    await waitForSelection(/^1, Time: Doesn’t open an email/);
    await page.keyboard.press("n");
    await waitForSelection("New stage");
    await page.keyboard.press("F2");
    await page.keyboard.type("Reminded");
    await page.keyboard.press("Enter");
    await waitForSelection("Reminded");
    await drawing.focus();
    await page.keyboard.press("t");
    await waitForSelection(/^1, Signal/);
    await card(page, "reminded").waitFor();
    // Each of the four edits is one undo step.
    for (let step = 0; step < 4; step += 1) await page.keyboard.press("Control+z");
    await page.getByRole("button", { name: "Undo" }).and(page.locator(":disabled")).waitFor();
    await user.sees("No changes");
    expect(user.errors).toEqual([]);
  });

  test(
    "an error in the YAML is shown on its stage card and in the problem list, and the draft survives a reload",
    { tags: ["slow"] },
    async () => {
      const user = await User.create(browser, inject("console"), { width: 1600, height: 1000, developer: true });
      const address = `${await publishExample("wrong")}/edit#view=stages`;
      await user.open(address);
      const { page } = user;
      await user.click(user.button("Code"));
      await codeEditor(page)
        .getByText(/\bwithin: 3d/)
        .click();
      await page.keyboard.press("End");
      await page.keyboard.press("Enter");
      await page.keyboard.type("wen");
      await page.keyboard.type(": vars.amount / 2 > 1");
      await user.sees("1 problem");
      await user.click(user.button("Stages"));
      await row(page, "applied", 2).locator('[title*="wen"]').waitFor();
      await user.click(user.button("1 problem"));
      await user.click(user.button(/^Line 40 wen /));
      await codeEditor(page).getByText("wen").waitFor();
      await page.keyboard.press("Control+s");
      await user.sees(/Draft saved at/);
      await user.open(address);
      await user.sees("1 problem");
      await user.click(user.button("Discard draft…"));
      await user.click(page.getByRole("dialog").getByRole("button", { name: "Discard draft" }));
      await user.sees("No changes");
      await user.open(address);
      await user.sees("No changes");
      expect(user.errors).toEqual([]);
    },
  );

  test("publishing does not overwrite a version that went live meanwhile", async () => {
    const user = await User.create(browser, inject("console"), { width: 1600, height: 1000 });
    await user.open(`${await publishExample("conflict")}/edit#at=live&view=stages`);
    await user.page.getByLabel("Name", { exact: true }).fill("Running");
    await user.page.keyboard.press("Enter");
    await user.click(user.button("Publish…"));
    await user.sees("Changes to version 1");
    await api.journeys.publish({
      workspace: "conflict",
      text: colourExample.replace("Quick loan", "Fast loan"),
      actor: "Bo",
    });
    await user.click(user.button("Publish version 2"));
    await user.sees("Another version went live in the meantime");
    await user.sees(/Version 2 by Bo is live now and would be replaced/);
    expect(await liveJourney("conflict")).toContain("Fast loan");
  });

  test("an earlier version is restored, and duplicated as a draft", async () => {
    const address = await publishExample("restore");
    await api.journeys.publish({
      workspace: "restore",
      text: colourExample.replace("Quick loan", "Fast loan"),
      actor: "Bo",
    });
    const user = await User.create(browser, inject("console"), { width: 1600, height: 1000 });
    const dialog = user.page.getByRole("dialog");
    await user.open(`${address}#version=1`);
    await user.click(user.button("Restore this version…"));
    await user.click(dialog.getByRole("button", { name: "Restore version 1" }));
    await user.sees("Version 1 is live again");
    expect(await liveJourney("restore")).toBe(colourExample);

    await user.pick("More actions", "Duplicate…");
    // The ID derived from this name is the original's.
    await dialog.getByLabel("Name").fill("Loan");
    await user.click(dialog.getByRole("button", { name: "Duplicate" }));
    await user.sees(/Draft saved at/);
    const { draft } = await api.journeys.getDraft({ workspace: "restore", journey: "loan_2" });
    expect(lineDifference(colourExample, draft?.text ?? "").come).toEqual([
      "journey: loan_2",
      "title: Loan",
      `        where: signal.data.journey == "loan_2"`,
    ]);
    expect(await liveJourney("restore")).toBe(colourExample);
  });

  test("a test customer's run is saved as a journey test, which fails after the journey changes", async () => {
    const user = await User.create(browser, inject("console"), { width: 1600, height: 1400 });
    await user.open(`${await publishExample("try")}/edit#view=stages`);
    const { page } = user;
    await user.button("Publish…").waitFor();
    user.resetClickCount();
    await user.click(user.button(/^Test/));
    await user.click(user.button("Send web.form.submitted"));
    expect(user.clicks).toBe(2);
    const steps = page.getByRole("list", { name: "Steps of ada" });
    await steps.getByText("Started in Applied").waitFor();
    await user.click(user.button("Skip ahead 3 days"));
    await steps.getByText(/Applied → Nudged/).waitFor();
    const visited = page.locator("[data-stage][data-visited]");
    await card(page, "nudged").getByText("Test customer").waitFor();
    expect(await visited.count()).toBe(2);
    expect(await row(page, "applied", 2).getAttribute("data-taken")).toBe("true");
    await user.click(user.button("Save as test"));
    await page.getByText("1 test passes").waitFor();
    expect(await user.accessibilityViolations()).toEqual([]);
    // With a longer wait, the test customer is in a different stage, so the test fails.
    await row(page, "applied", 2).click();
    await page.getByLabel("Within", { exact: true }).fill("5");
    await page.getByText("1 of 1 test fails").waitFor();
    await steps.getByText(/stage/).first().waitFor();
    await user.click(user.button("Accept new results"));
    await page.getByText("1 test passes").waitFor();
    await user.click(user.button("Publish…"));
    await page.getByRole("dialog").getByText("1 test passes").waitFor();
    await page.getByLabel("Version note").fill("They need more time");
    await user.click(user.button("Publish version 2"));
    await user.sees("Version 2 is live");
    const { journey, tests } = await api.journeys.get({ workspace: "try", journey: "loan" });
    expect(journey?.versions.at(-1)?.note).toBe("They need more time");
    expect(tests).toContain("stage: applied");
    expect(user.errors).toEqual([]);
  });

  test("a template that cannot be rendered fails in the test panel, and is reported once", async () => {
    const address = await publishExample("template");
    await api.templates.put({
      workspace: "template",
      name: "welcome",
      text: "Subject: Hi\n\nDear {{ customer.name }}",
    });
    const user = await User.create(browser, inject("console"), { width: 1440, height: 900 });
    await user.open(`${address}/edit#try=1`);
    await user.click(user.button("Send web.form.submitted"));
    const steps = user.page.getByRole("list", { name: "Steps of ada" });
    await steps.getByText(/Send email .* fails: .*customer\.name/).waitFor();
    expect(await steps.getByText(/customer\.name/).count()).toBe(1);
    expect(user.errors).toEqual([]);
  });

  test(
    "when two people edit the same draft, both versions are shown and neither is overwritten",
    { tags: ["slow"] },
    async () => {
      const address = `${await publishExample("shared")}/edit#at=live&view=stages`;
      const kim = await User.create(browser, inject("console"), { width: 1600, height: 1000 });
      await kim.open(address);
      await kim.page.getByLabel("Name", { exact: true }).waitFor();
      const bo = await User.create(browser, inject("console"), { width: 1600, height: 1000, name: "Bo" });
      await bo.open(address);
      await bo.page.getByLabel("Name", { exact: true }).fill("Running");
      await bo.sees(/Draft saved at/);
      await kim.page.getByLabel("Name", { exact: true }).fill("Open");
      await kim.sees(/Bo changed this draft at/);
      await kim.page.getByRole("region", { name: "Bo’s" }).getByText("title: Running").waitFor();
      await kim.page.getByRole("region", { name: "Mine" }).getByText("title: Open").waitFor();
      expect(await kim.accessibilityViolations()).toEqual([]);
      const draft = async () => (await api.journeys.getDraft({ workspace: "shared", journey: "loan" })).draft;
      expect((await draft())?.text).toContain("title: Running");
      await kim.click(kim.button("Keep mine"));
      await kim.sees(/Draft saved at/);
      expect((await draft())?.text).toContain("title: Open");
      // Bo has no unsaved changes, so he is offered Kim's newer draft.
      await bo.sees(/Kim saved a newer draft at/);
      await bo.click(bo.button("Load it"));
      await card(bo.page, "live").getByText("Open", { exact: true }).waitFor();
      expect([...kim.errors, ...bo.errors]).toEqual([]);
    },
  );

  test("replaying recorded signals shows the effect of a change", async () => {
    const address = await publishExample("replay");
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
    const user = await User.create(browser, inject("console"), { width: 1600, height: 1000 });
    await user.open(`${address}/edit#at=applied/2&view=stages`);
    await user.page.getByLabel("Within", { exact: true }).fill("9");
    await user.click(user.button("Publish…"));
    await user.sees("The 3 customers in progress stay on their current version.");
    await user.click(user.button("Replay recorded signals"));
    await user.sees("3 customers would end up in a different stage");
    expect(await user.accessibilityViolations()).toEqual([]);
    expect(user.errors).toEqual([]);
  });
});
