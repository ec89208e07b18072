// Path definitions: creating, previewing, publishing, switching and deleting them without a terminal.
import { join } from "node:path";
import { afterEach, beforeAll, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { runId, send, type Step } from "../support/world";

const browser = await sharedBrowser();
const workspace = `definitions-${runId}`;
const basePath = `/w/${workspace}/paths`;
const api = () => apiOf(inject("server")).paths;

/** Saves a screenshot if PICTURES names a directory. */
async function saveScreenshot({ page }: User, name: string) {
  if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, `definitions-${name}.png`) });
}

// Ten customers visited 20 days ago. Four of them came back two days ago and paid.
beforeAll(async () => {
  await api().publishDefinition({ workspace, text: "paths: visits\ntouchpoints: shop.*\nends: { after: 1d }\n" });
  const steps = Array.from({ length: 10 }, (_, number): Step[] => {
    const who = `visitor${number}@example.com`;
    const back = [
      { who, type: "shop.seen", ago: 2.1 },
      { who, type: "shop.paid", ago: 2, data: { amount: 50 * number } },
    ];
    return [{ who, type: "shop.seen", ago: 20 }, ...(number < 4 ? back : [])];
  });
  await send(apiOf(inject("server")), steps.flat(), workspace);
});
afterEach(releaseAllUsers);

test("a path definition is built in the form, previewed, published, turned off and deleted", async () => {
  const user = await User.create(browser, inject("console"), { developer: true });
  const { page } = user;
  await user.open(basePath);
  await user.click(user.link("Definitions"));
  await user.click(user.button("New definition…"));
  await page.getByLabel("Title").fill("First order");
  await saveScreenshot(user, "new");
  await user.click(user.button("Create definition"));
  for (const [at, [name, signal]] of Object.entries({ Visited: "shop.seen", Paid: "shop.paid" }).entries()) {
    await user.click(user.button("Add stage"));
    const stage = page.getByRole("group", { name: `Stage ${at + 1}` });
    await stage.getByLabel("Stage name").fill(name);
    await stage.getByLabel("Signals", { exact: true }).fill(signal);
    await user.press("Enter");
  }
  await page.getByLabel("Goal", { exact: true }).selectOption("Paid");
  await user.sees("10 customers · 14 events · 40% converted");
  await page.getByLabel("Condition").last().fill("signal.data.amount >");
  await user.sees("The definition is not valid yet");
  await saveScreenshot(user, "invalid");
  await page.getByLabel("Condition").last().fill("signal.data.amount >= 100");
  await page.getByLabel("New variable").fill("amount");
  await user.click(user.button("Add variable"));
  await user.sees("20% converted");
  await user.sees("Not published · Draft saved");
  // A field that has scrolled halfway under the top bar would count as too small.
  await page.evaluate(() => scrollTo(0, 0));
  expect(await user.accessibilityViolations()).toEqual([]);

  await page.reload();
  await user.sees("20% converted");
  await saveScreenshot(user, "form");
  await user.click(user.button("YAML"));
  const editor = page.getByLabel("Definition as YAML");
  expect(await editor.innerText()).toContain("amount: signal.data.amount");
  await editor.press("Control+End");
  await page.keyboard.insertText("ends: { after: 1d } # one visit\n");
  await user.sees("14 paths of 10 customers");
  await saveScreenshot(user, "yaml");
  await user.click(user.button("Form"));
  expect(await page.getByLabel("End after inactivity").inputValue()).toBe("1d");
  await user.click(user.button("Publish…"));
  await saveScreenshot(user, "publish");
  await user.click(page.getByRole("dialog").getByRole("button", { name: "Publish" }));
  await user.sees("Version 1 is live · No changes");
  const name = "first_order";
  expect((await api().getDefinition({ workspace, name })).definition?.text).toContain("# one visit");
  expect((await api().listDefinitionDrafts({ workspace, name })).drafts).toEqual([]);

  await user.click(user.link("All definitions"));
  const row = page.getByRole("row", { name: /First order/ });
  await row.getByRole("link", { name: "14 paths of 10 customers" }).waitFor();
  await user.click(row.getByRole("switch"));
  await user.click(user.button("Turn off"));
  await row.getByRole("switch", { checked: false }).waitFor();
  expect((await api().getDefinition({ workspace, name })).definition?.active).toBe(false);
  await saveScreenshot(user, "list");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(row.getByRole("button", { name: /^Delete/ }));
  await saveScreenshot(user, "delete");
  await user.click(user.button("Delete definition"));
  await row.waitFor({ state: "detached" });
  expect(user.errors).toEqual([]);
});

test("saving a path definition overwrites neither a colleague's draft nor another definition", async () => {
  const user = await User.create(browser, inject("console"));
  const name = "shared";
  await user.open(`${basePath}/definitions/${name}`);
  await user.sees("Nothing to preview yet");
  const theirs = "paths: visits\ntitle: Ada's\ntouchpoints: shop.paid\n";
  await api().putDefinitionDraft({ workspace, name, text: theirs, actor: "Ada" });
  await user.page.getByLabel("Title").fill("Mine");
  await user.sees("Ada changed this draft.");
  await saveScreenshot(user, "conflict");
  expect((await api().listDefinitionDrafts({ workspace, name })).drafts[0]?.text).toBe(theirs);
  await user.click(user.button("Use their version"));
  await user.sees("4 customers · 4 events");
  await user.click(user.button("Publish…"));
  await user.click(user.page.getByRole("dialog").getByRole("button", { name: "Publish" }));
  await user.sees("The text does not define shared");
  await user.click(user.button("Cancel"));
  await user.click(user.button("Discard draft…"));
  const [shared] = (await api().listDefinitionDrafts({ workspace, name })).drafts;
  const expectedRevision = shared?.revision ?? 0n;
  await api().putDefinitionDraft({ workspace, name, text: `${theirs}# Later\n`, expectedRevision, actor: "Ada" });
  await user.click(user.page.getByRole("dialog").getByRole("button", { name: "Discard draft" }));
  await user.sees("The draft was not discarded");
  await user.click(user.button("Cancel"));
  await user.click(user.button("Use their version"));
  await user.click(user.button("Discard draft…"));
  await user.click(user.page.getByRole("dialog").getByRole("button", { name: "Discard draft" }));
  await user.sees("Not published · No changes");
  expect((await api().listDefinitionDrafts({ workspace, name })).drafts).toEqual([]);
  expect(user.errors).toEqual([]);
});

test("Path Finder counts paths and customers separately, filters by event date and warns of unknown activities", async () => {
  const user = await User.create(browser, inject("console"));
  await user.open(`${basePath}#of=visits&view=funnel&step=shop.seen&step=shop.paid`);
  await user.sees(/^14 paths of 10 customers · 18 events/);
  // These paths ended after a day, although the funnel's window is still open.
  await user.sees("Dropped off: 10");
  await user.pick("Add filter", "Event date");
  await user.pick("Event date", "Events in the last 7 days");
  await user.sees(/^4 customers · 8 events/);
  await user.open(`${basePath}#view=funnel&step=shop.seen&step=shop.paid&only={"lacks":"shop.Paid"}`);
  await user.sees('no activity called "shop.Paid"; did you mean "shop.paid"?');
  await user.sees("Still in time: 6");
  await saveScreenshot(user, "warning");
  expect(await user.accessibilityViolations()).toEqual([]);
  expect(user.errors).toEqual([]);
});
