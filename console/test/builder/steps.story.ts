// Series are built step by step with the mouse, and a relay gets their emails at the right times.
import { join } from "node:path";
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterEach, expect, test } from "vitest";
import { Audiences } from "../../src/api/audiences/audiences";
import { blankCanvas, button, chooseOption, fillField, field, startPlainEmail } from "../support/canvas";
import type { Mail } from "../support/relay";
import { header, startSendingServer } from "../support/sending-server";
import { releaseAllUsers, type User } from "../support/user";
import { send } from "../support/world";

afterEach(releaseAllUsers);

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const workspace = "default";

async function checkAccessibility(user: User, name: string) {
  await user.page.locator('[data-settled="true"]').waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  if (process.env.PICTURES) await user.page.screenshot({ path: join(process.env.PICTURES, `${name}.png`) });
}

test("building a welcome series takes at most 15 interactions, and its emails arrive on days 0, 2 and 5", async () => {
  const { server, clock, received } = await startSendingServer();
  const { user, page, panel, block } = await blankCanvas(workspace, { base: server.page });
  const fill = async (label: string, text: string) => {
    user.clicks += 1;
    await fillField(panel, label, text);
  };
  const addEmail = async (subject: string) => {
    await user.click(block("Email"));
    await startPlainEmail(panel, subject);
    await fillField(panel, "Message", "Hello!");
  };

  await user.open("/");
  user.resetClickCount();
  await user.navigateTo("Journeys");
  await user.click(user.link("New journey"));
  await user.click(user.link("Start from scratch"));
  await fill("Name", "Welcome");
  await fill("Signal", "web.signup");
  await addEmail("Welcome");
  await user.click(block("Wait"));
  await fill("Wait", "2");
  await addEmail("Our range");
  await user.click(block("Wait"));
  await fill("Wait", "3");
  await addEmail("An offer");
  await button(page, "No problems").waitFor();
  await checkAccessibility(user, "welcome");
  await user.click(button(page, "Publish…"));
  await user.click(button(page.getByRole("dialog"), "Publish"));
  await user.sees("Version 1 is live");
  expect(user.clicks).toBeLessThanOrEqual(15);
  expect(user.errors).toEqual([]);

  await send(server.api, [{ who: "ann@example.com", type: "web.signup" }], workspace);
  const start = Date.now();
  for (const [day, count] of [1, 1, 2, 2, 2, 3].entries()) {
    if (day > 0) clock.skipTo(start + day * (DAY + 60_000));
    await expect.poll(() => received.length).toBe(count);
  }
  const dayOf = (mail: Mail) => Math.round(Math.abs(Date.parse(header(mail, "Date")) - start) / DAY);
  expect(received.map((mail) => [dayOf(mail), header(mail, "Subject")])).toEqual([
    [0, "Welcome"],
    [2, "Our range"],
    [5, "An offer"],
  ]);

  const text = `dashboard: welcome
cards:
  - { title: Entered, type: number, stages_of: welcome }
  - { title: Dropped off, type: number, stages_of: welcome, metric: drop_offs }`;
  const { cards } = await server.api.dashboards.run({ workspace, text });
  expect(cards.map(({ rows }) => rows[0]?.cells[0]?.value)).toEqual([1, 0]);
});

test(
  "on the canvas of stages, the + button on an arrow inserts a step there, and deleting a stage connects its neighbours",
  { tags: ["slow"] },
  async () => {
    const { server } = await startSendingServer();
    const { user, page, panel, card, block, select } = await blankCanvas(workspace, {
      base: server.page,
      stages: true,
    });
    const addStepButton = (place: string) => page.getByTitle(`Add a step ${place}`, { exact: true });
    const insert = async (place: string, step: string) => {
      await page.locator('[data-settled="true"]').waitFor();
      await addStepButton(place).click();
      await page.getByRole("menuitem", { name: step, exact: true }).click();
    };
    const arrows = () => expect.poll(() => page.getByRole("treeitem", { level: 2 }).allTextContents());

    await fillField(panel, "Signal", "cart.updated");
    await button(page, "Add an email").click();
    await startPlainEmail(panel, "Your cart");
    await fillField(panel, "Message", "Hello!");
    await insert("after Email 1", "Email");
    await startPlainEmail(panel, "Still there?");
    await fillField(panel, "Message", "Hello!");
    await user.sees(/at the same moment as another email/);
    await addStepButton("after Email 1").click();
    await checkAccessibility(user, "menu");
    await page.getByRole("menuitem", { name: "Wait", exact: true }).click();
    await user.type("2");
    await card("email_1").getByText("After 2 days").waitFor();

    await addStepButton("before Email 1").click();
    await page.getByRole("menu").waitFor();
    await page.getByRole("heading", { level: 1 }).click();
    await page.getByRole("menu").waitFor({ state: "detached" });

    await insert("before Email 1", "Wait for a signal");
    await fillField(panel, "Signal", "order.placed");
    await button(panel, "Add a time limit").click();
    await fillField(panel, "Wait", "1");
    await page.locator('[data-settled="true"]').waitFor();
    await block("Branch").dragTo(addStepButton("after Wait for signal 1: After 1 day"));
    await card("branch_1").getByText("Otherwise").waitFor();
    await block("More").click();
    await checkAccessibility(user, "branch");

    await select("branch_1");
    await user.press("Delete");
    await select("wait_for_signal_1");
    await button(panel, "Delete this stage").click();
    await checkAccessibility(user, "delete");
    await button(page.getByRole("dialog"), "Email 1").click();
    await select("email_2");
    await button(panel, "Delete this stage").click();
    await arrows().toEqual([expect.stringContaining("After 2 days, to Finished")]);
    expect(user.errors).toEqual([]);
  },
);

test(
  "the webinar starter invites an audience with the event date, and sends reminders on schedule",
  { tags: ["slow"] },
  async () => {
    const { server, clock, received } = await startSendingServer();
    const audiences = createClient(Audiences, createGrpcWebTransport({ baseUrl: server.url }));
    await audiences.put({ workspace, text: "audience: leads\nwhen: has(customer.email)", actor: "Kim" });
    const customers = ["ann", "bo"].map((name) => ({ identifiers: [{ name: "email", value: `${name}@example.com` }] }));
    await server.api.customers.import({ workspace, customers });

    const { user, page, publish } = await blankCanvas(workspace, { base: server.page });
    await user.button(/^Webinar/).click();
    await checkAccessibility(user, "webinar");
    await publish();

    const localStart = `${new Date(Date.now() + 4 * DAY).toISOString().slice(0, 10)}T17:00`;
    const starts = await page.evaluate((time) => new Date(time).getTime(), localStart);
    await user.open(`/w/${workspace}/audiences/leads`);
    await user.button("Start a journey…").click();
    await chooseOption(page.getByRole("dialog"), "Journey", "Webinar");
    await field(page, "topic").fill("First homes");
    await field(page, "starts").fill(localStart);
    await user.button("Enrol 2 members").click();
    await user.sees("2 done");
    expect(user.errors).toEqual([]);

    await expect.poll(() => received.length).toBe(2);
    // The workspace has no time zone of its own.
    const time = `${new Date(starts).getUTCHours()}:00 (UTC)`;
    const day = new Date(localStart).toLocaleDateString("en-GB", { day: "numeric", month: "long" });
    for (const invitation of received.splice(0)) {
      expect(header(invitation, "Subject")).toContain("First homes");
      expect(invitation.text).toContain(`${day} at ${time}`);
    }

    // Only Ann registers.
    await send(server.api, [{ who: "ann@example.com", type: "webinar.attendee.registered" }], workspace);
    await expect.poll(() => received.length).toBe(1);
    for (const [round, due] of [starts - DAY, starts - HOUR].entries()) {
      clock.skipTo(due);
      await expect.poll(() => received[round + 1]?.text).toContain("Starting soon: First homes");
    }
    const hoursBefore = (mail: Mail) => Math.round((starts - Date.parse(header(mail, "Date"))) / HOUR);
    expect(received.slice(1).map(hoursBefore)).toEqual([24, 1]);
    clock.skipTo(starts);
    await expect
      .poll(async () => (await server.api.journeys.report({ workspace, journey: "webinar" })).outcomes)
      .toMatchObject([{ stage: "not_registered", count: 1n }]);
    expect(received.map(({ to }) => to)).toEqual(Array(3).fill("ann@example.com"));
  },
);
