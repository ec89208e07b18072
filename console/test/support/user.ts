// A simulated console user, who counts clicks and records browser errors.
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import type axe from "axe-core";
import type { Browser, Disposable, Locator, Page } from "playwright-core";
import type { TestContext } from "vitest";
import { returnTab, takeTab } from "./browser";
import { findSmallText } from "./small-text";

const axeSource = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

interface Options {
  /** The user's stored name. If it is empty, the console asks for one. */
  name?: string;
  width?: number;
  height?: number;
  dark?: boolean;
  /** Whether developer mode is on. */
  developer?: boolean;
}

/** The rules of axe for each theme. The themes differ in colours only. */
const axeRules = {
  light: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"],
  dark: ["color-contrast", "link-in-text-block"],
};

const activeUsers = new Set<User>();

/** Releases all users after a test. A failed test may still be clicking, so its tabs are closed instead of reused. */
export async function releaseAllUsers({ task }: TestContext) {
  await Promise.all([...activeUsers].map((user) => (task.result?.state === "pass" ? user.releaseTab() : user.leave())));
}

/** Runs in each page before its scripts: a new user finds nothing stored but their name and preference. */
function resetStorage({ id, name, developer }: { id: string; name: string; developer: boolean }) {
  if (location.protocol !== "http:" || localStorage.getItem("test-user") === id) return;
  sessionStorage.clear();
  localStorage.clear();
  localStorage.setItem("test-user", id);
  if (name !== "") localStorage.setItem("name", name);
  if (developer) localStorage.setItem("developer-mode", "on");
}

export class User {
  clicks = 0;
  readonly errors: string[] = [];

  private constructor(
    readonly page: Page,
    private readonly initScript: Disposable,
    private readonly base: string,
  ) {}

  static async create(browser: Browser, base: string, options: Options = {}) {
    const { name = "Kim", width = 1280, height = 800, dark = false, developer = false } = options;
    const page = await takeTab(browser);
    await page.setViewportSize({ width, height });
    await page.emulateMedia({ colorScheme: dark ? "dark" : "light" });
    const user = new User(page, await page.addInitScript(resetStorage, { id: randomUUID(), name, developer }), base);
    activeUsers.add(user);
    page.on("console", (message) => {
      if (message.type() === "error" || message.type() === "warning") user.errors.push(message.text());
    });
    page.on("pageerror", (error) => user.errors.push(error.message));
    return user;
  }

  async open(address: string) {
    if (this.page.url() !== "about:blank") await this.page.goto("about:blank");
    await this.page.goto(`${this.base}${address}`);
  }

  /** Resets the click count at the start of a task. */
  resetClickCount() {
    this.clicks = 0;
  }

  async click(target: Locator) {
    this.clicks += 1;
    await target.click();
  }

  /** Clicks an entry of the navigation, and then any entries under it. */
  async navigateTo(...entries: string[]) {
    const navigation = this.page.getByRole("navigation", { name: "Pages" });
    for (const entry of entries)
      await this.click(navigation.getByRole("link", { name: new RegExp(`^${entry}( ?,|$)`) }));
  }

  /** Opens an entry of the menu of Settings, and then any of its tabs. */
  async openSettings(entry: string, tab?: string) {
    const linkIn = (menu: string, name: string) =>
      this.page.getByRole("navigation", { name: menu, exact: true }).getByRole("link", { name, exact: true });
    await this.navigateTo("Settings");
    await this.click(linkIn("Settings", entry));
    if (tab !== undefined) await this.click(linkIn(entry, tab));
  }

  /** A key that does something counts as a click. */
  async press(key: string) {
    this.clicks += 1;
    await this.page.keyboard.press(key);
  }

  /** Types text, which does not count as a click. */
  async type(text: string) {
    await this.page.keyboard.type(text);
  }

  /** Chooses an option of a picker, or an item of a menu. Like `selectOption`, it is not counted as a click. */
  async pick(control: string | RegExp | Locator, name: string | RegExp) {
    const { page } = this;
    const byExactName = (label: string | RegExp) => ({ name: label, exact: true });
    const trigger =
      typeof control === "string" || control instanceof RegExp
        ? page.getByRole("combobox", byExactName(control)).or(page.getByRole("button", byExactName(control)))
        : control;
    await trigger.click();
    const popup = page.getByRole("listbox").or(page.getByRole("menu"));
    const item = (role: "option" | "menuitem" | "menuitemcheckbox") => popup.getByRole(role, byExactName(name));
    await item("option").or(item("menuitem")).or(item("menuitemcheckbox")).click();
  }

  link = (name: string | RegExp) => this.page.getByRole("link", { name });
  button = (name: string | RegExp) => this.page.getByRole("button", { name });
  sees = (text: string | RegExp) => this.page.getByText(text).filter({ visible: true }).first().waitFor();

  /** Returns the text that is too small to read, and the violations that axe finds in both themes. */
  async accessibilityViolations(): Promise<string[]> {
    const found = await this.page.evaluate(findSmallText, 12);
    if (!(await this.page.evaluate(() => "axe" in globalThis))) {
      // `page.evaluate` uses `eval`, which would recompile axe for every page.
      const session = await this.page.context().newCDPSession(this.page);
      await session.send("Runtime.evaluate", { expression: axeSource });
      await session.detach();
    }
    for (const colorScheme of ["light", "dark"] as const) {
      await this.page.emulateMedia({ colorScheme });
      const results = await this.page.evaluate(async (runOnly) => {
        const { run } = (globalThis as unknown as { axe: typeof axe }).axe;
        // An open popup has invisible guards that pass the focus on at once. Axe mistakes them for hidden controls.
        const context = { exclude: ["[data-base-ui-focus-guard]"] };
        const { violations } = await run(context, { runOnly, resultTypes: ["violations"] });
        return violations.map(({ id, nodes }) => ({
          id,
          nodes: nodes.slice(0, 3).map((node) => `${node.target.join(" ")} ${node.failureSummary}`),
        }));
      }, axeRules[colorScheme]);
      found.push(...results.map(({ id, nodes }) => `${colorScheme}: ${id}: ${nodes.join(" | ")}`));
    }
    return found;
  }

  leave() {
    activeUsers.delete(this);
    return this.page.close();
  }

  /** Returns the tab for the next test to reuse. */
  async releaseTab() {
    activeUsers.delete(this);
    await this.initScript.dispose();
    await returnTab(this.page);
  }
}
