// A marketer builds three standard campaigns in the obvious way, and exactly the intended people get each email.
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { type Business, openBusiness, workspace } from "../businesses/support/business";
import { DAY, HOUR } from "../businesses/support/calendar";
import { connectShopify } from "../businesses/support/connection";
import type { Email } from "../businesses/support/inbox";
import { expectPlainWords } from "../businesses/support/plain-words";
import { fern } from "../businesses/support/shop";
import { orderBody } from "../businesses/support/shopify";
import {
  addCondition,
  blankCanvas,
  button,
  chooseOption,
  field,
  fillField,
  group,
  limitToLast,
  startPlainEmail,
  stepButton,
} from "../support/canvas";
import { pickSuggestion } from "../support/picker";
import { saveScreenshot } from "../support/screens";
import { send } from "../support/world";

const options = { tags: ["slow"], timeout: 300_000 };
const names = ["ann", "bo", "cy", "di", "eve"];
const address = (name: string) => `${name}@example.com`;

/** Returns a function that places an order for one product. */
async function openShop(business: Business) {
  const sendWebhook = await connectShopify(business);
  let number = 0;
  return async (name: string, product: string) => {
    number += 1;
    const now = business.calendar.now();
    const buyer = { id: names.indexOf(name) + 1, email: address(name), firstName: name };
    await sendWebhook(
      "orders/create",
      orderBody({ number, buyer, lines: [[product, null, 1, 40]], placedAt: now }, now),
    );
    await business.calendar.settle();
  };
}

const sent = ({ inbox }: Business) => inbox().map(({ to, subject }) => `${to.split("@")[0]}: ${subject}`);

async function writeEmail({ panel, block }: Awaited<ReturnType<typeof blankCanvas>>, subject: string) {
  await block("Email").click();
  await startPlainEmail(panel, subject);
  await fillField(panel, "Message", "Thank you for shopping with us.");
}

test("first-time and repeat buyers are thanked differently, also after a wait", options, async () => {
  const business = await openBusiness(fern);
  const order = await openShop(business);
  await order("cy", "Sofa");

  const canvas = await blankCanvas(workspace, { base: business.server.page });
  const { user, page, panel, block } = canvas;
  await fillField(panel, "Name", "Thanks");
  await pickSuggestion(field(panel, "Signal"), /^Places an order/);
  await block("Wait").click();
  await fillField(panel, "Wait", "1");
  await block("Branch").click();
  await field(panel, "Field").click();
  await saveScreenshot(user, "condition-list");
  expect(await user.accessibilityViolations()).toEqual([]);
  await addCondition(panel, "This is their first order");
  await user.sees("Is this their first order?");
  await writeEmail(canvas, "Welcome");
  await stepButton(page, "No").click();
  await writeEmail(canvas, "Welcome back");
  await expectPlainWords(user);
  await canvas.publish();
  expect(user.errors).toEqual([]);

  for (const name of ["ann", "cy", "ann"]) {
    await order(name, "Lamp");
    await business.calendar.advanceBy(DAY + HOUR);
  }
  expect(sent(business)).toEqual(["ann: Welcome", "cy: Welcome back", "ann: Welcome back"]);
  await user.leave();
});

test("each order of a product restarts the 30 days until its reminder", options, async () => {
  const business = await openBusiness(fern);
  const { calendar } = business;
  const order = await openShop(business);
  await order("eve", "Wool rug");

  const canvas = await blankCanvas(workspace, { base: business.server.page });
  const { user, page, panel, block } = canvas;
  await fillField(panel, "Name", "Reorder");
  await pickSuggestion(field(panel, "Signal"), /^Places an order/);
  await addCondition(panel, /^Products/);
  await chooseOption(panel, "Product", "Wool rug");
  await saveScreenshot(user, "reorder-trigger");

  await button(panel, "Add exit rule").click();
  const exit = group(panel, "Exit rules");
  await pickSuggestion(field(exit, "Signal"), /^Places an order/);
  await button(exit, "Add condition").click();
  const products = (heading: string) => group(page, heading).getByRole("option", { name: /^Products/ });
  await products("The order that started the journey").waitFor();
  await saveScreenshot(user, "reorder-exit-list");
  await products("This order").click();
  await fillField(exit, "Product", "wool rug");
  await saveScreenshot(user, "reorder-exit");
  await block("Wait").click();
  await fillField(panel, "Wait", "30");
  await writeEmail(canvas, "Time for a new rug?");
  await canvas.publish();
  expect(user.errors).toEqual([]);

  const start = calendar.now();
  for (const name of ["ann", "bo"]) await order(name, "Wool rug");
  await order("cy", "Sofa");
  await calendar.advanceBy(20 * DAY);
  await order("ann", "Wool rug");
  await order("bo", "Sofa");
  await calendar.advanceBy(65 * DAY);
  const reminders = business.inbox().map(({ to, at }) => [to, Math.round((at - start) / DAY)]);
  expect(reminders).toEqual([
    [address("bo"), 30],
    [address("ann"), 50],
  ]);
  await user.leave();
});

async function click(email: Email | undefined) {
  const link = /href="([^"]*\/mail\/c\/[^"]*)"/.exec(email?.html ?? "")?.[1] ?? "";
  expect((await fetch(link, { redirect: "manual" })).headers.get("location")).toBe("https://fern.test/");
}

/** Sends a newsletter through a journey, which lets the test choose its readers. */
async function sendNews({ server, calendar }: Business, readers: readonly string[]) {
  const ago = (Date.now() - calendar.now()) / DAY;
  const signals = readers.map((name) => ({ who: address(name), type: "news.due", ago }));
  await send(server.api, signals, workspace);
  await calendar.settle();
}

async function setUpReaders({ server: { api } }: Business) {
  const actor = "Kim";
  const policy = "tracking: everyone\ncaps: [{ of: email, at_most: 2, within: 1d }]\n";
  await api.templates.putContactPolicy({ workspace, actor, text: policy });
  for (const [name, subject] of Object.entries({ news: "News", stay: "Still interested?" })) {
    const text = `Subject: ${subject}\n\n[Visit the shop](https://fern.test/) or [unsubscribe](unsubscribe:).\n`;
    await api.templates.put({ workspace, actor, name, text });
  }
  const email = '{ email: { to: "{{ customer.email }}", template: news } }';
  const text = `journey: news\nentry: [{ on: news.due }]\nstages: [{ stage: sent, enter: [${email}], end: neutral }]\n`;
  await api.journeys.publish({ workspace, actor, text });
  const signUps = names.map((name) => ({
    who: address(name),
    type: "email.subscribed",
  }));
  await send(api, signUps, workspace);
}

async function saveInactiveReaders(page: Page) {
  await page.getByRole("link", { name: "Create an audience" }).click();
  await fillField(page, "Name", "Inactive readers");
  await addCondition(page, "Is a subscriber");
  await addCondition(page, "Did not click an email");
  await limitToLast(page, 6, "months");
}

test("inactive readers are asked once, and only those who ignore that email are unsubscribed", options, async () => {
  const business = await openBusiness(fern);
  const { calendar, inbox, server } = business;
  const latestTo = (name: string) => inbox().findLast(({ to }) => to === address(name));
  await setUpReaders(business);
  // Ann clicks, Di reaches the frequency cap, and Eve is never sent anything.
  await calendar.advanceBy(200 * DAY);
  await sendNews(business, ["ann", "bo", "cy", "di"]);
  await sendNews(business, ["di"]);
  await click(latestTo("ann"));

  const canvas = await blankCanvas(workspace, { base: server.page });
  const { user, page, panel, block } = canvas;
  await user.open(`/w/${workspace}/audiences`);
  await saveInactiveReaders(page);
  await page.getByText(/of 5 customers/).waitFor();
  await saveScreenshot(user, "inactive-audience");
  await user.sees("3 of 5 customers");
  await button(page, "Save…").click();
  await button(page, "Save audience").click();
  await user.sees("3 members");

  await user.open(`/w/${workspace}/draw`);
  await fillField(panel, "Name", "Ask once");
  await chooseOption(panel, "Trigger", "Joins an audience");
  await chooseOption(panel, "Audience", "Inactive readers");
  await block("Email").click();
  await chooseOption(panel, "Template", "Stay");
  await block("Wait for a signal").click();
  await chooseOption(panel, "Signal", "Clicked an email");
  await button(panel, "Add a time limit").click();
  await fillField(panel, "Wait", "7");
  await saveScreenshot(user, "inactive-wait");
  await canvas.addBlock("Unsubscribe");
  await button(page, "Publish…").click();
  await user.sees("3 customers are already in Inactive readers.");
  await page.getByLabel("Include the current members").check();
  await saveScreenshot(user, "inactive-publish");
  await button(page.getByRole("dialog"), "Publish").click();
  const before = inbox().length;
  await button(page, "Enrol 3 members").click();
  await user.sees("3 done");
  expect(user.errors).toEqual([]);

  await calendar.settle();
  await click(latestTo("bo"));
  await calendar.advanceBy(8 * DAY);
  await sendNews(business, names);
  expect(sent(business).slice(before).toSorted()).toEqual([
    "ann: News",
    "bo: News",
    "bo: Still interested?",
    "cy: Still interested?",
    "di: News",
    "eve: News",
  ]);
  await user.leave();
});
