// The email editor has the whole window wherever it is opened, and asks before unsaved changes are lost.
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { addBlock, button, group } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import { type Sojourn, startSojourn } from "../support/server";
import { releaseAllUsers, User } from "../support/user";

let server: Sojourn;

beforeAll(async () => {
  server = await startSojourn("--shards", "1");
});
afterEach(releaseAllUsers);
afterAll(() => server.stop());

const workspace = "default";
const template = `Layout: @brand
Subject: Spring

<mjml><mj-body><mj-section><mj-column><mj-text><p>Time to sow.</p></mj-text></mj-column></mj-section></mj-body></mjml>`;

const subjectField = ({ page }: User) => page.getByRole("textbox", { name: "Subject", exact: true });

async function visit(address: string) {
  const user = await User.create(await sharedBrowser(), server.page);
  await user.open(`/w/${workspace}/${address}`);
  return user;
}

async function expectWholeWindow(user: User, name: string) {
  const { page } = user;
  const email = await group(page, "Email content").boundingBox();
  const palette = await group(page, "Add a block").boundingBox();
  await saveScreenshot(user, name);
  expect(email?.x).toBeLessThan(24);
  expect(email?.y).toBeLessThan(240);
  expect((palette?.x ?? 0) + (palette?.width ?? 0)).toBeGreaterThan(1240);
  expect(await user.accessibilityViolations()).toEqual([]);
}

/** Whether the browser would ask before reloading or closing the tab. */
const asksBeforeUnloading = ({ page }: User) =>
  page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));

test("a template's page asks before a link, Back or reloading loses its changes", { tags: ["slow"] }, async () => {
  await server.api.templates.put({ workspace, name: "spring", text: template, actor: "Ada" });
  const user = await visit("templates");
  const { page } = user;
  await user.link("Spring").click();
  await subjectField(user).waitFor();
  expect(await asksBeforeUnloading(user)).toBe(false);
  await subjectField(user).fill("Summer");
  await expectWholeWindow(user, "editor-template");
  expect(await asksBeforeUnloading(user)).toBe(true);

  await user.link("Templates").click();
  await button(page, "Keep editing").click();
  await page.evaluate(() => history.back());
  await user.sees("Leave without saving?");
  await saveScreenshot(user, "editor-leaving");
  expect(page.url()).toMatch(/templates\/spring$/);
  await button(page, "Leave for now").click();

  await user.link("Spring").click();
  expect(await subjectField(user).textContent()).toBe("Summer");
  await page.evaluate(() => history.back());
  await button(page.getByRole("dialog"), "Discard changes").click();
  await user.link("Spring").click();
  expect(await subjectField(user).textContent()).toBe("Spring");
  expect(user.errors).toEqual([]);
});

test("settings ask before they are left, and a new endpoint replaces no other", { tags: ["slow"] }, async () => {
  const user = await visit("settings/messaging");
  const { page } = user;
  await button(page, "Add cap").click();
  await user.link("Customers").click();
  await button(page, "Keep editing").click();
  await page.getByLabel("Maximum messages").waitFor();
  await user.link("Audiences").click();
  await button(page.getByRole("dialog"), "Discard changes").click();

  await user.link("New audience").first().click();
  await page.getByLabel("Name", { exact: true }).fill("Regulars");
  await page.getByLabel("Name", { exact: true }).blur();
  await user.link("Customers").click();
  await user.sees("Leave without saving?");
  await button(page.getByRole("dialog"), "Discard changes").click();

  await server.api.journeys.putEndpoint({
    workspace,
    actor: "Ada",
    endpoint: { name: "crm", url: "https://crm.test/" },
  });
  await user.open(`/w/${workspace}/settings/endpoints`);
  await page.getByRole("button", { name: /^New endpoint/ }).click();
  await page.getByLabel("Name", { exact: true }).fill("crm");
  await page.getByLabel("URL", { exact: true }).fill("https://other.test/");
  await user.sees("An endpoint with this name already exists.");
  expect(await button(page, "Create endpoint").isDisabled()).toBe(true);
  expect(user.errors).toEqual([]);
});

test("the builder's editor survives Escape and Back, and names its email by subject", { tags: ["slow"] }, async () => {
  const user = await visit("journeys");
  const { page } = user;
  await user.link("New journey").click();
  await user.link("Start from scratch").click();
  await addBlock(page, "Email");
  await button(page, "Design an email…").click();
  await subjectField(user).fill("Three tips for your plants");
  await expectWholeWindow(user, "editor-builder");

  // In a text, Escape only leaves the text.
  await button(page, "Design").click();
  for (let round = 0; round < 3; round += 1) {
    await user.press("Escape");
    await user.sees("Close without saving?");
    await user.press("Escape");
    await page.getByText("Close without saving?").waitFor({ state: "detached" });
  }
  await page.evaluate(() => history.back());
  await button(page, "Keep editing").click();
  await button(page, "Save email").click();
  await button(page, "Edit email…").waitFor();

  const { templates } = await server.api.templates.list({ workspace, name: "three_tips_for_your_plants" });
  expect(templates.map(({ subject }) => subject)).toEqual(["Three tips for your plants"]);
  expect(await asksBeforeUnloading(user)).toBe(false);
  expect(user.errors).toEqual([]);
});

test("a broadcast's email moves between its steps freely, but asks before leaving", { tags: ["slow"] }, async () => {
  const user = await visit("new-broadcast#step=message&everyone=yes");
  const { page } = user;
  await button(page, "Write an email").click();
  await subjectField(user).fill("Winter sale");
  await expectWholeWindow(user, "editor-broadcast");
  await button(page, "Options…").click();
  await page.getByLabel("Add UTM tags").check();
  await button(page, "Done").click();

  await button(page, "Next").click();
  await page.getByLabel("Immediately").waitFor();
  await page.evaluate(() => history.back());
  expect(await subjectField(user).textContent()).toBe("Winter sale");
  expect(page.url()).toContain("utm=yes");

  await user.link("Broadcasts").click();
  await button(page, "Discard changes").click();
  await user.link("Create a broadcast").waitFor();
  await user.open(`/w/${workspace}/new-broadcast#step=message&everyone=yes`);
  await button(page, "Write an email").waitFor();
  expect(user.errors).toEqual([]);
});
