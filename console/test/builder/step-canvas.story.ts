// The canvas of steps: editing by keyboard and by mouse, an email's panel, and the results of a live journey.
import { join } from "node:path";
import { afterEach, expect, inject, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { button, field, fillField, group, openAdvanced, stepButton, stepsCanvas } from "../support/canvas";
import { apiOf, startSojournWithTracking } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { runId, send } from "../support/world";

const api = apiOf(inject("server"));

afterEach(releaseAllUsers);

const checkout = `# Reminds shoppers of their basket.
journey: checkout
title: Abandoned checkout
variables:
  total: { type: number, from: signal.data.total, on: checkout.started }
entry: [{ on: checkout.started }]
exit: [{ on: order.placed, outcome: converted }]
stages:
  - stage: waiting
    transitions: [{ to: reminded, after: 1h }]
  - stage: reminded
    enter:
      - email: { to: "{{ customer.email }}", template: basket } # the main one
    transitions: [{ to: large, after: 2d }]
  - stage: large
    transitions:
      - { to: offered, when: vars.total > 100 }
      - { to: asked, otherwise: true }
  - { stage: offered, enter: [{ email: { to: "{{ customer.email }}", template: offer } }], end: neutral }
  - { stage: asked, enter: [{ email: { to: "{{ customer.email }}", template: question } }], end: neutral }
`;

const subjects = { basket: "Your basket", offer: "Free delivery", question: "Still thinking?" };

async function openCheckout(name: string, page: string, text = checkout) {
  const workspace = `${name}-${runId}`;
  for (const [template, subject] of Object.entries(subjects)) {
    const body = `Subject: ${subject}\n\nIt comes to {{ vars.total }}.\n\n[Unsubscribe](unsubscribe:)`;
    await api.templates.put({ workspace, name: template, text: body, actor: "Ada" });
  }
  await api.journeys.publish({ workspace, text, actor: "Ada" });
  const user = await User.create(await sharedBrowser(), inject("console"));
  await user.open(`/w/${workspace}/journeys/checkout${page}`);
  await stepButton(user.page, "Email Your basket").waitFor();
  return {
    workspace,
    user,
    page: user.page,
    panel: user.page.getByRole("region", { name: "Side panel" }),
    expectCards: (...titles: (string | RegExp)[]) =>
      expect
        .poll(async () => (await user.page.locator("[data-step]").allTextContents()).slice(1).map((one) => one.trim()))
        .toEqual(titles.map((title) => (typeof title === "string" ? title : expect.stringMatching(title)))),
  };
}

async function checkScreen(user: User, name: string) {
  if (process.env.PICTURES) await user.page.screenshot({ path: join(process.env.PICTURES, `${name}.png`) });
  expect(await user.accessibilityViolations()).toEqual([]);
}

const QUESTION = /total.*100\?$/;
const branches = [QUESTION, "Email Free delivery", "End", "Email Still thinking?", "End"];

test("steps are added, changed, moved, deleted and restored using only the keyboard", async () => {
  const { workspace, user, page, expectCards } = await openCheckout("keys", "/edit");
  const press = async (...keys: string[]) => {
    for (const key of keys) await page.keyboard.press(key);
  };
  const expectFocus = (name: string) => stepButton(page, name).and(page.locator(":focus")).waitFor();
  await expectCards("Wait 1 hour", "Email Your basket", "Wait 2 days", ...branches);

  await stepsCanvas(page).focus();
  await press("ArrowDown", "ArrowDown", "Enter");
  await user.type("3\n");
  await expectCards("Wait 3 hours", "Email Your basket", "Wait 2 days", ...branches);

  // The + between the email and its wait, which share a stage.
  await stepsCanvas(page).focus();
  await press("ArrowDown", "ArrowDown", "Tab", "Enter");
  await page.getByRole("menu").waitFor();
  await user.type("Wait");
  await press("Enter");
  await user.type("5\n");
  await expectCards("Wait 3 hours", "Email Your basket", "Wait 5 days", "Wait 2 days", ...branches);
  await checkScreen(user, "steps-wait");

  await stepsCanvas(page).focus();
  await press("ArrowDown", "Alt+ArrowUp");
  await expectCards("Wait 3 hours", "Wait 5 days", "Email Your basket", "Wait 2 days", ...branches);
  await expectFocus("Wait 5 days");
  await press("ArrowUp", "Delete");
  await expectCards("Wait 5 days", "Email Your basket", "Wait 2 days", ...branches);

  const draft = async () => (await api.journeys.getDraft({ workspace, journey: "checkout" })).draft?.text;
  await expect.poll(draft).not.toMatch(/^$|stage: waiting/);
  await expect.poll(draft).toContain("template: basket } # the main one");

  await press(...Array.from({ length: 5 }, () => "Control+z"));
  await user.sees("No changes");
  expect(user.errors).toEqual([]);
});

test("an email's panel changes its subject, previews the latest signal and sends a test", async () => {
  const { workspace, user, page, panel } = await openCheckout("email", "/edit");
  await send(api, [{ who: "ann@example.com", type: "checkout.started", data: { total: 61 } }], workspace);
  const example = async () => (await api.catalogue.listTypes({ workspace })).types.length;
  await expect.poll(example).toBeGreaterThan(0);

  await stepButton(page, "Email Your basket").click();
  await panel.frameLocator("iframe").getByText("It comes to 61.").waitFor();
  await checkScreen(user, "steps-email");
  await fillField(panel, "Subject", "You left something");
  await stepButton(page, "Email You left something").waitFor();
  await checkScreen(user, "steps-subject");
  const draftEmail = async () =>
    (await api.journeys.getDraft({ workspace, journey: "checkout" })).draft?.edited?.emails[0]?.text;
  await expect.poll(draftEmail).toMatch(/^Subject: You left something\n\nIt comes to/);
  expect((await api.templates.list({ workspace, name: "basket" })).templates[0]?.subject).toBe("Your basket");

  await button(panel, "Send a test…").click();
  await fillField(page, "Send to", "kim@example.com");
  await button(page, "Send test email").click();
  await user.sees("Test email sent");
  expect(await field(panel, "Recipient").count()).toBe(0);
  await openAdvanced(page);
  await field(panel, "Recipient").waitFor();

  await button(page, "Test").click();
  await page.getByRole("button", { name: /^Send .*checkout.started/ }).click();
  await button(page, "Skip ahead 1 hour").click();
  await page.locator("[data-kind=wait]", { hasText: "Wait 2 days" }).getByText("Test customer").waitFor();
  expect(await page.locator("[data-visited]").count()).toBe(4);

  // Looking at a journey in either view leaves its file alone.
  expect(await button(page, "Stages").count()).toBe(0);
  await page.evaluate(() => localStorage.setItem("developer-mode", "on"));
  await page.reload();
  await button(page, "Stages").click();
  await page.locator('[data-stage="reminded"]').waitFor();
  await button(page, "Steps").click();
  await stepButton(page, "Yes").waitFor();
  expect(user.errors).toEqual([]);
});

test("a wait for a reply is about the email before it", { tags: ["slow"] }, async () => {
  const { user, page, panel } = await openCheckout("reply", "/edit");
  await page.getByRole("button", { name: /^Add a step after .*Your basket/ }).click();
  await page.getByRole("menuitem", { name: "Wait for a signal" }).click();
  await field(panel, "Signal").fill("repl");
  await page.getByRole("option", { name: /^Replied to an email/ }).click();

  await stepButton(page, /until they reply to (this|the) email/).waitFor();
  await checkScreen(user, "steps-reply");
  expect(user.errors).toEqual([]);
});

test(
  "deleting a branch asks which path stays, and a loop sends the journey to stages",
  { tags: ["slow"] },
  async () => {
    const { user, page, panel, expectCards } = await openCheckout("branch", "/edit");
    await button(page, "Add a step after “Yes”").click();
    await page.getByRole("menuitem", { name: "Wait for a signal" }).click();
    await fillField(panel, "Signal", "email.clicked");
    await button(panel, "Add a time limit").click();
    await fillField(panel, "Wait", "4");
    await stepButton(page, "Wait up to 4 days").waitFor();
    await checkScreen(user, "steps-limit");

    await stepButton(page, QUESTION).click();
    await checkScreen(user, "steps-branch");
    await button(panel, "Delete this step").click();
    await button(page.getByRole("dialog"), "No").click();
    await expectCards("Wait 1 hour", "Email Your basket", "Wait 2 days", "Email Still thinking?", "End");
    await expect.poll(() => button(page, "Publish…").isEnabled()).toBe(true);

    await stepButton(page, "Wait 2 days").click();
    await openAdvanced(page);
    await checkScreen(user, "steps-advanced");
    await field(panel, "Next stage").selectOption("waiting");
    await page.locator('[data-stage="reminded"]').waitFor();
    await button(page, "Steps").click();
    await user.sees("Customers can return to “Waiting”.");
    expect(user.errors).toEqual([]);
  },
);

test("a live journey shows each step's results, and each figure opens its people", async () => {
  const text = checkout.replace("after: 1h", "on: basket.left").replace("after: 2d", "on: day.passed");
  const { workspace, user, page } = await openCheckout("results", "", text);
  const totals = { ann: 150, bo: 20, cy: 30, di: 40, ed: 50, flo: 60 };
  const addressOf = (name: string) => `${name}@example.com`;
  const sendTo = (type: string, ...names: string[]) =>
    send(
      api,
      names.map((name) => ({ who: addressOf(name), type })),
      workspace,
    );
  const entries = Object.entries(totals).map(([name, total]) => ({
    who: addressOf(name),
    type: "checkout.started",
    data: { total },
  }));
  await send(api, entries, workspace);
  await sendTo("email.unsubscribed", "cy");
  await sendTo("basket.left", "ann", "bo", "cy", "di");
  await sendTo("day.passed", "ann", "bo", "cy");
  await sendTo("order.placed", "flo");
  const report = () => api.journeys.report({ workspace, journey: "checkout" });
  const outcomes = async () =>
    (await report()).messages.map(({ label, sent, skipped }) => `${label}: ${sent} sent, ${skipped} skipped`);
  await expect
    .poll(outcomes)
    .toEqual(["basket: 3 sent, 1 skipped", "offer: 1 sent, 0 skipped", "question: 1 sent, 1 skipped"]);

  await page.reload();
  await group(page, "Results").getByText("17% converted (1 of 6)").waitFor();
  await checkScreen(user, "steps-results");
  expect(await stepsCanvas(page).innerText()).not.toMatch(/\b0\b/);

  const people: [string | RegExp, string[]][] = [
    ["6 entered", Object.keys(totals)],
    ["2 in progress", ["di", "ed"]],
    [/^17% converted/, ["flo"]],
    [/^1 left/, ["flo"]],
    [/^1 waiting: .*basket.left/, ["ed"]],
    ["3 sent: Your basket", ["ann", "bo", "di"]],
    ["1 skipped: Your basket", ["cy"]],
    ["1: Yes", ["ann"]],
    ["2: No", ["bo", "cy"]],
    ["1 sent: Still thinking?", ["bo"]],
  ];
  for (const [name, expected] of people) {
    const link = page.getByRole("link", { name, exact: true });
    const figure = link.or(page.getByRole("button", { name, exact: true }));
    await figure.waitFor();
    const isLink = await link.isVisible();
    await figure.click();
    const rows = (isLink ? page.locator("main") : page.getByRole("dialog")).locator("tbody tr");
    const names = async () => (await rows.allInnerTexts()).map((row) => /(\w+)@example/.exec(row)?.[1]).toSorted();
    await expect.poll(names, { message: String(name) }).toEqual(expected);
    await (isLink ? page.goBack() : button(page, "Done").click());
    await stepsCanvas(page).locator("[data-figure=sent]").first().waitFor();
  }
  expect(user.errors).toEqual([]);
});

test("an email's click rate opens the people who clicked, each once", { tags: ["slow"] }, async () => {
  const { api: own, ...server } = await startSojournWithTracking("--shards", "1");
  onTestFinished(server.stop);
  const workspace = "default";
  const template = "Subject: Hats\n\n[See them](https://shop.test/hats)\n\n[Unsubscribe](unsubscribe:)";
  await own.templates.put({ workspace, name: "hats", text: template, actor: "Ada" });
  const text = `journey: hats
entry: [{ on: shop.joined }]
stages: [{ stage: sent, enter: [{ email: { to: "{{ customer.email }}", template: hats } }], end: neutral }]
`;
  await own.journeys.publish({ workspace, text, actor: "Ada" });
  const entries = ["ann", "bo", "cy", "di"].map((name) => ({ who: `${name}@example.com`, type: "shop.joined" }));
  await send(own, entries, workspace);
  const counts = async () => (await own.journeys.report({ workspace, journey: "hats" })).messages[0];
  await expect.poll(async () => (await counts())?.sent).toBe(4n);

  const [received] = (await own.templates.listInbox({ workspace, to: "bo@" })).messages;
  const { message } = await own.templates.getInboxMessage({ workspace, id: received?.id });
  const link = /href="([^"]*\/mail\/c\/[^"]*)"/.exec(message?.email?.html ?? "")?.[1] ?? "";
  await fetch(link, { redirect: "manual" });
  await fetch(link, { redirect: "manual" });
  await expect.poll(async () => (await counts())?.clicked).toBe(1n);

  const user = await User.create(await sharedBrowser(), server.page);
  await user.open(`/w/${workspace}/journeys/hats`);
  await button(user.page, "25% clicked: Hats").click();
  const rows = () => user.page.getByRole("dialog").locator("tbody tr").allTextContents();
  await expect.poll(rows).toEqual([expect.stringMatching(/^bo@example.com/)]);
  expect(user.errors).toEqual([]);
});
