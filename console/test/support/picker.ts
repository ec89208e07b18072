// Helpers for the picker of signals and fields.
import type { Locator } from "playwright-core";

const suggestions = (input: Locator) => input.page().getByRole("listbox", { name: "Suggestions" });

/** Chooses a suggestion by its title and example, such as "Total (25.00)". */
export async function pickSuggestion(input: Locator, name: string | RegExp) {
  await input.click();
  await suggestions(input).getByRole("option", { name, exact: true }).first().click();
}

/** Chooses a suggestion by the type or expression that it stands for. */
export async function pickValue(input: Locator, value: string) {
  await input.click();
  await suggestions(input)
    .locator(`[data-value=${JSON.stringify(value)}]`)
    .click();
}

/** Enters text and leaves the input. In a picker, the text is taken as a name even if it also occurs in other names. */
export async function enterText(input: Locator, text: string) {
  await input.fill(text);
  await input.evaluate((element) => {
    const list = document.getElementById(element.getAttribute("aria-controls") ?? "");
    const typed = list?.querySelector<HTMLElement>("[data-typed]");
    if (typed) typed.click();
  });
  await input.page().evaluate(() => (document.activeElement as HTMLElement | null)?.blur());
}

/** The types or expressions that a picker suggests. */
export async function suggestedValues(input: Locator): Promise<(string | undefined)[]> {
  await input.click();
  const values = await suggestions(input)
    .getByRole("option")
    .evaluateAll((options) => options.map((option) => option.dataset["value"]));
  await input.press("Escape");
  return values;
}
