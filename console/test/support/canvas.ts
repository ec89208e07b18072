// Helpers for stories that use the builder's forms.
import type { Locator, Page } from "playwright-core";
import { inject } from "vitest";
import { sharedBrowser } from "./browser";
import { enterText, pickSuggestion } from "./picker";
import { User } from "./user";

export const field = (scope: Page | Locator, label: string) => scope.getByLabel(label, { exact: true });
export const button = (scope: Page | Locator, name: string) => scope.getByRole("button", { name, exact: true });
export const group = (scope: Page | Locator, name: string) => scope.getByRole("group", { name, exact: true });

export const fillField = (scope: Page | Locator, label: string, text: string) => enterText(field(scope, label), text);

/** Chooses from a drop-down, or from the picker of signals and fields. */
export async function chooseOption(scope: Page | Locator, label: string, option: string) {
  const control = field(scope, label);
  if (await control.evaluate(({ tagName }) => tagName === "SELECT")) await control.selectOption({ label: option });
  else await pickSuggestion(control, option);
}

/** Chooses an option that a drop-down lists only after "More…". */
export async function chooseRareOption(scope: Page | Locator, label: string, option: string) {
  await chooseOption(scope, label, "More…");
  await chooseOption(scope, label, option);
}

/** Adds a condition by its title in the list. A blank condition shows the list without a click on the button. */
export async function addCondition(scope: Page | Locator, title: string | RegExp) {
  const list = scope.getByPlaceholder("Search for a condition").first();
  await list.or(button(scope, "Add condition")).first().waitFor();
  if (!(await list.isVisible())) await button(scope, "Add condition").click();
  await pickSuggestion(list, title);
}

/** Limits a condition that covers all time to a period. */
export async function limitToLast(scope: Page | Locator, count: number, unit = "days") {
  await chooseOption(scope, "When", "in the last");
  await chooseOption(scope, "In the last: unit", unit);
  await fillField(scope, "In the last", String(count));
}

export async function startPlainEmail(scope: Page | Locator, subject: string) {
  await button(scope, "Write plain text instead").click();
  await fillField(scope, "Subject", subject);
}

const palette = (page: Page) => page.getByRole("region", { name: "Palette" });

/** Clicks a block of the palette, which may be under "More". */
export async function addBlock(page: Page, name: string) {
  await palette(page).waitFor();
  if (!(await button(palette(page), name).isVisible())) await button(palette(page), "More").click();
  await button(palette(page), name).click();
}

const sidePanel = (page: Page) => page.getByRole("region", { name: "Side panel" });

/** The canvas of steps. */
export const stepsCanvas = (page: Page) => page.locator("[data-steps]");

/** The title of a card on the canvas of steps, or one of its lines or answers. */
export const stepButton = (page: Page, name: string | RegExp) =>
  stepsCanvas(page).getByRole("button", { name, exact: true }).and(page.locator(":not([data-gap], [data-figure] *)"));

export async function openAdvanced(page: Page) {
  const details = sidePanel(page).locator("details", { has: page.locator("> summary", { hasText: "Advanced" }) });
  if ((await details.getAttribute("open")) === null) await details.locator("> summary").click();
}

/** Adds a transition, repeat, reminder or deadline to the stage that is selected on the canvas of stages. */
export async function addToStage(page: Page, what: "transition" | "repeat" | "reminder" | "deadline") {
  const back = sidePanel(page).getByRole("button", { name: /^Back to / });
  if (await back.isVisible()) await back.click();
  await openAdvanced(page);
  await button(sidePanel(page), `Add ${what}`).click();
}

/** With `stages`, the builder shows stages instead of steps. */
export async function blankCanvas(
  workspace: string,
  { base = inject("console"), developer = false, stages = false } = {},
) {
  const user = await User.create(await sharedBrowser(), base, { width: 1440, height: 900, developer });
  const { page } = user;
  await user.open(`/w/${workspace}/draw${stages ? "#view=stages" : ""}`);
  const panel = sidePanel(page);
  const card = (stage: string) => page.locator(`[data-stage="${stage}"]`);
  return {
    user,
    page,
    panel,
    card,
    tests: page.getByRole("region", { name: "Test", exact: true }),
    block: (name: string) => button(palette(page), name),
    addBlock: (name: string) => addBlock(page, name),
    step: (name: string | RegExp) => stepButton(page, name),
    /** Adds a stage that nothing leads to, and names it. */
    addStage: async (name?: string) => {
      await button(page, "Add a stage").click();
      if (name !== undefined) await page.keyboard.type(`${name}\n`);
    },
    addTransition: async (trigger?: string) => {
      await addToStage(page, "transition");
      if (trigger !== undefined) await chooseOption(panel, "Trigger", trigger);
    },
    select: async (stage: string) => {
      await page.locator('[data-settled="true"]').waitFor();
      // A long journey does not fit, so the canvas is scrolled until the card's title is in the middle.
      const [pane, box] = await Promise.all([page.locator(".react-flow").boundingBox(), card(stage).boundingBox()]);
      if (pane && box && (box.y < pane.y || box.y > pane.y + pane.height - 80)) {
        await page.mouse.move(pane.x + 10, pane.y + 10);
        await page.mouse.wheel(0, 2 * (box.y - pane.y - pane.height / 2));
      }
      await card(stage).click({ position: { x: 60, y: 14 } });
    },
    publish: async () => {
      await button(page, "Publish…").click();
      await button(page.getByRole("dialog"), "Publish").click();
      await user.sees("Version 1 is live");
    },
  };
}
