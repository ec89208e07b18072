// Journeys use the data of an application that has no preset, and a relay gets the emails that its customers should.
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import { afterEach, expect, test } from "vitest";
import { blankCanvas, button, chooseOption, field, fillField, group, startPlainEmail } from "../support/canvas";
import { pickSuggestion, pickValue } from "../support/picker";
import { htmlPartOf } from "../support/relay";
import { header, startSendingServer } from "../support/sending-server";
import { releaseAllUsers, type User } from "../support/user";
import { send } from "../support/world";

afterEach(releaseAllUsers);

const DAY = 86_400_000;
const workspace = "default";

async function checkScreen(user: User, name: string) {
  const { page } = user;
  const placeholders = await page
    .locator("[placeholder]:visible")
    .evaluateAll((inputs) => inputs.map((input) => input.getAttribute("placeholder")));
  expect([await page.locator("body").innerText(), ...placeholders].join("\n")).not.toMatch(/variable|vars\./i);
  if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, `${name}.png`) });
}

async function insertField(page: Page, opener: Locator, option: string) {
  await opener.click();
  await chooseOption(page, "Field", option);
  await button(page.getByRole("dialog", { name: "Insert field" }), "Insert field").click();
}

/** Each line is far larger than what the email shows of it, so the whole list exceeds what a journey can keep. */
const line = (title: string, quantity: number, price: string) => ({ title, quantity, price, notes: "x".repeat(2500) });

const checkout = (who: string, total: string, lines: object[]) => ({
  who,
  type: "till.checkout.started",
  data: { total, currency: "USD", expires_at: "2031-03-05T12:00:00Z", lines },
});

test("a checkout reminder lists its products and branches on its total", async () => {
  const { server, clock, received } = await startSendingServer();
  await send(server.api, [checkout("first@example.com", "25.00", [line("Moss", 1, "25.00")])], workspace);
  const { user, page, panel, block } = await blankCanvas(workspace, { base: server.page });
  await fillField(panel, "Name", "Checkout");
  await fillField(panel, "Signal", "till.checkout.started");
  await checkScreen(user, "trigger");

  await block("Wait").click();
  await fillField(panel, "Wait", "1");
  await block("Branch").click();
  await chooseOption(panel, "Field", "Total (25.00)");
  await chooseOption(panel, "Operator", "is greater than");
  await fillField(panel, "Value", "100");
  await checkScreen(user, "branch");
  expect(await user.accessibilityViolations()).toEqual([]);

  await block("Email").click();
  await button(panel, "Design an email…").click();
  await page.getByRole("textbox", { name: "Subject" }).fill("Your basket of ");
  await insertField(page, button(page, "Personalise").first(), "Total (25.00)");
  await button(group(page, "Add a block"), "Repeating list").click();
  await group(page, "Repeating list block")
    .getByRole("textbox")
    .first()
    .click({ position: { x: 400, y: 8 } });
  await user.type(" at ");
  await insertField(page, button(page, "Insert field…"), "Price (25.00)");
  await user.type(" until ");
  await insertField(page, button(page, "Insert field…"), "Expires at (2031-03-05T12:00:00Z)");
  await checkScreen(user, "email");
  await button(page, "Preview and test").click();
  await page.frameLocator("iframe[title='HTML part']").getByText("1 × Moss at $25.00").waitFor();
  await checkScreen(user, "preview");
  await button(page, "Save email").click();
  await button(panel, "Edit email…").waitFor();
  await button(page, "No problems").waitFor();
  await checkScreen(user, "email-step");
  await button(page, "Publish…").click();
  await button(page.getByRole("dialog"), "Publish").waitFor();
  await checkScreen(user, "publish");
  await button(page.getByRole("dialog"), "Publish").click();
  await user.sees("Version 1 is live");
  expect(user.errors).toEqual([]);

  const large = checkout("ann@example.com", "1250.50", [line("Fern", 2, "25.25"), line("Olive tree", 1, "1200.00")]);
  const seeds = Array.from({ length: 150 }, (_, index) => ({
    title: `Seed no. ${index + 1}`,
    quantity: 1,
    price: "1.00",
  }));
  const small = checkout("bo@example.com", "99.00", [line("Ivy", 1, "99.00")]);
  await send(server.api, [small, large, checkout("cy@example.com", "150.00", seeds)], workspace);
  clock.skipTo(Date.now() + DAY + 60_000);
  const active = async () => (await server.api.journeys.report({ workspace, journey: "checkout" })).active;
  await expect.poll(active).toBe(0n);
  const mails = () => received.toSorted((a, b) => a.to.localeCompare(b.to));
  await expect.poll(() => mails().map(({ to }) => to)).toEqual(["ann@example.com", "cy@example.com"]);
  expect(mails().map((mail) => header(mail, "Subject"))).toEqual([
    "Your basket of $1,250.50",
    "Your basket of $150.00",
  ]);
  const [shown, cut] = mails().map((mail) => htmlPartOf(mail).replaceAll(/<[^>]*>/g, ""));
  expect(shown).toContain("2 × Fern at $25.25 until March 5, 2031");
  expect(shown).toContain("1 × Olive tree at $1,200.00 until March 5, 2031");
  expect(shown).not.toContain("and more");
  expect(cut?.match(/Seed no\. \d+|and more/g)).toEqual([...seeds.slice(0, 10).map(({ title }) => title), "and more"]);
});

const fulfilled = (who: string, id: number) => ({ who, type: "till.order.fulfilled", data: { id, name: `#${id}` } });
const refunded = (who: string, id: number, order: number) => ({
  who,
  type: "till.refund.created",
  data: { id, order_id: order },
});

test("a customer with two orders, one of them refunded, gets exactly one review request", async () => {
  const { server, clock, received } = await startSendingServer();
  const closed = { who: "first@example.com", type: "till.account.closed", data: { id: 1 } };
  await send(server.api, [fulfilled(closed.who, 1), refunded(closed.who, 50, 1), closed], workspace);
  const { user, page, panel, block, publish } = await blankCanvas(workspace, { base: server.page });
  await fillField(panel, "Name", "Review");
  await fillField(panel, "Signal", "till.order.fulfilled");
  await chooseOption(panel, "How often", "Once per order (id: 1)");
  for (const type of ["till.refund.created", closed.type]) {
    await button(panel, "Add exit rule").click();
    await fillField(group(panel, "Exit rules"), "Signal", type);
  }
  expect(await field(panel, "Which order is till.refund.created about?").inputValue()).toBe("order_id");
  await user.sees("that identifies the order");
  await checkScreen(user, "once-per-order");
  expect(await user.accessibilityViolations()).toEqual([]);
  await chooseOption(panel, "Which order is till.account.closed about?", "All of the customer’s");

  await block("Wait").click();
  await fillField(panel, "Wait", "7");
  await block("Email").click();
  await startPlainEmail(panel, "How was order");
  await field(panel, "Subject").press("End");
  await pickSuggestion(field(panel, "Insert field").first(), "Name (#1)");
  await fillField(panel, "Message", "Tell us!");
  await button(page, "No problems").waitFor();
  await publish();
  expect(user.errors).toEqual([]);

  // The refund's own ID is that of the order that was kept.
  const [ann, bo] = ["ann@example.com", "bo@example.com"];
  const signals = [fulfilled(ann, 11), fulfilled(ann, 12), refunded(ann, 11, 12), fulfilled(bo, 13), fulfilled(bo, 14)];
  for (const signal of [...signals, { ...closed, who: bo }]) await send(server.api, [signal], workspace);
  clock.skipTo(Date.now() + 7 * DAY + 60_000);
  const report = () => server.api.journeys.report({ workspace, journey: "review" });
  await expect.poll(async () => (await report()).active).toBe(0n);
  await expect
    .poll(() => received.map((mail) => [mail.to, header(mail, "Subject")]))
    .toEqual([[ann, "How was order #11"]]);

  await send(server.api, [fulfilled(ann, 11), fulfilled(ann, 12)], workspace);
  expect(await report()).toMatchObject({ started: 4n, active: 0n });
});

test(
  "a branch sees the attribute that the step before it set, and Unsubscribe opts out",
  { tags: ["slow"] },
  async () => {
    const { server, clock, received } = await startSendingServer();
    const scored = (who: string, score: number) => ({ who, type: "survey.answered", data: { score } });
    await send(server.api, [scored("first@example.com", 7)], workspace);
    const { user, page, panel, addBlock, step, publish } = await blankCanvas(workspace, { base: server.page });
    await fillField(panel, "Name", "Survey");
    await fillField(panel, "Signal", "survey.answered");
    await addBlock("Set attribute");
    await fillField(panel, "Attribute", "score");
    await chooseOption(panel, "Insert field", "Score (7)");
    await field(panel, "Value").blur();
    if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, "set-attribute.png") });
    await addBlock("Wait");
    await fillField(panel, "Wait", "1");
    await addBlock("Email");
    await startPlainEmail(panel, "Thank you");
    await fillField(panel, "Message", "You gave us {{ customer.score }}.");
    await step(/^Set score to/).click();
    await addBlock("Branch");
    await fillField(panel, "Field", "customer.score");
    await chooseOption(panel, "Operator", "is less than");
    await fillField(panel, "Value", "3");
    await addBlock("Unsubscribe");
    await page.locator('[data-settled="true"]').waitFor();
    await checkScreen(user, "unsubscribe");
    await publish();

    await send(server.api, [scored("ann@example.com", 9), scored("bo@example.com", 1)], workspace);
    const report = () => server.api.journeys.report({ workspace, journey: "survey" });
    const waiting = async () => (await report()).stages.find(({ stage }) => stage === "wait_1")?.here;
    await expect.poll(waiting).toBe(2n);
    clock.skipTo(Date.now() + DAY + 60_000);
    await expect.poll(async () => (await report()).active).toBe(0n);
    await expect.poll(() => received.map(({ to }) => to)).toEqual(["ann@example.com"]);
    expect(received[0]?.text).toContain("You gave us 9.");
    const { consent } = await server.api.customers.get({
      workspace,
      customer: { name: "email", value: "bo@example.com" },
    });
    expect(consent?.unsubscribedAt).toBeGreaterThan(0n);
  },
);

test("a reminder waits for the trigger's date, and shows a later signal's field", { tags: ["slow"] }, async () => {
  const { server, clock, received } = await startSendingServer();
  const start = Date.now();
  const booked = (who: string, id: string, kind: string, days: number) => ({
    who,
    type: "diary.booking.made",
    data: { id, kind, starts_at: new Date(start + days * DAY).toISOString() },
  });
  const assigned = (who: string, bookingId: string, room: string) => ({
    who,
    type: "diary.room.assigned",
    data: { bookingId, room },
  });
  await send(
    server.api,
    [booked("first@example.com", "a", "call", 1), assigned("first@example.com", "a", "Oak")],
    workspace,
  );
  const { user, page, panel, tests, block, publish } = await blankCanvas(workspace, { base: server.page });
  await fillField(panel, "Name", "Visit");
  await fillField(panel, "Signal", "diary.booking.made");
  await chooseOption(panel, "How often", "Once per booking (id: a)");
  await button(group(panel, "Only if"), "Add condition").click();
  await fillField(panel, "Field", "kind");
  await fillField(panel, "Value", "visit");
  await block("Wait for a signal").click();
  await fillField(panel, "Signal", "diary.room.assigned");
  await block("Wait").click();
  await chooseOption(panel, "Wait: type", "Date from a field");
  await pickValue(field(panel, "Date field"), "vars.trigger_starts_at");
  await checkScreen(user, "wait");
  await block("Email").click();
  await startPlainEmail(panel, "Room");
  await field(panel, "Subject").press("End");
  await pickSuggestion(field(panel, "Insert field").first(), "Room (Oak)");
  await fillField(panel, "Message", "See you there.");

  await button(page, "Test").click();
  await button(tests, "Send diary.booking.made").click();
  await button(tests, "Send diary.room.assigned").click();
  await tests.getByRole("button", { name: /^Skip ahead \d/ }).click();
  await tests.getByText("Send email “Room Room”").waitFor();
  await publish();

  // The call does not pass the trigger's filter, so it must not move the visit's date.
  const ann = "ann@example.com";
  const signals = [booked(ann, "b", "visit", 2), booked(ann, "c", "visit", 9), booked(ann, "b", "call", 20)];
  for (const signal of [...signals, assigned(ann, "b", "Elm"), assigned(ann, "c", "Ash")])
    await send(server.api, [signal], workspace);
  const subjects = () => received.map((mail) => header(mail, "Subject"));
  clock.skipTo(start + 2 * DAY + 60_000);
  await expect.poll(subjects).toEqual(["Room Elm"]);
  clock.skipTo(start + 9 * DAY + 60_000);
  await expect.poll(subjects).toEqual(["Room Elm", "Room Ash"]);
});
