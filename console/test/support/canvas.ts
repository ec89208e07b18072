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

export async function blankCanvas(workspace: string, { base = inject("console"), developer = false } = {}) {
  const user = await User.create(await sharedBrowser(), base, { width: 1440, height: 900, developer });
  const { page } = user;
  await user.open(`/w/${workspace}/draw`);
  const panel = page.getByRole("region", { name: "Side panel" });
  const card = (stage: string) => page.locator(`[data-stage="${stage}"]`);
  return {
    user,
    page,
    panel,
    card,
    tests: page.getByRole("region", { name: "Test", exact: true }),
    block: (name: string) => button(palette(page), name),
    addBlock: (name: string) => addBlock(page, name),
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
