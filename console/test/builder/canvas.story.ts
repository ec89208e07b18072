// Journeys are built from a blank canvas, tested and published with the forms alone.
import type { Locator } from "playwright-core";
import { afterEach, expect, inject, test } from "vitest";
import { parsePlainValue } from "../../src/document";
import {
  addCondition,
  addToStage,
  blankCanvas,
  button,
  chooseOption,
  field,
  fillField,
  group,
  limitToLast,
  startPlainEmail,
} from "../support/canvas";
import { pickValue, suggestedValues } from "../support/picker";
import { apiOf } from "../support/server";
import { releaseAllUsers, type User } from "../support/user";
import { runId, send } from "../support/world";

const api = apiOf(inject("server"));

afterEach(releaseAllUsers);

const liveJourney = async (workspace: string, journey: string) =>
  parsePlainValue((await api.journeys.get({ workspace, journey })).text);
const draftIds = async (workspace: string) =>
  (await api.journeys.listDrafts({ workspace })).drafts.map(({ journey }) => journey).toSorted();
const customerAddress = "{{ customer.email }}";

const footer = "\n\nUnsubscribe (unsubscribe:)";

async function readFirstEmail(user: User, workspace: string, subject: string, text: string) {
  await user.open(`/w/${workspace}/inbox`);
  await user.page.getByRole("list", { name: "Messages" }).getByRole("link", { name: subject }).click();
  await user.sees(new RegExp(`${text}[^]*Unsubscribe \\((?:http|mailto)`));
}

test("an abandoned cart journey that emails every three days until purchase is built on the canvas", async () => {
  const workspace = `cart-${runId}`;
  await api.templates.put({
    workspace,
    name: "cart_reminder",
    text: 'Subject: Your cart is waiting, {{ customer.name | default: "friend" }}\n\nCome back!',
    actor: "Ada",
  });
  const { user, page, panel, card, tests, select, publish, addStage, addTransition } = await blankCanvas(workspace, {
    stages: true,
  });
  await fillField(panel, "Name", "Abandoned cart");
  await fillField(panel, "Signal", "cart.updated");
  const filter = group(panel, "Only if");
  await addCondition(filter, "Another field…");
  await fillField(filter, "Field", "total");
  await chooseOption(filter, "Operator", "is greater than");
  await fillField(filter, "Value", "20");
  await button(panel, "Add exit rule").click();
  await fillField(panel, "Signal", "cart.emptied");
  await chooseOption(panel, "Outcome", "Custom…");
  await fillField(panel, "Custom outcome", "Cart emptied");
  await chooseOption(panel, "How often", "Again only after a pause");
  await fillField(panel, "Pause after leaving", "1");
  await chooseOption(panel, "Pause after leaving: unit", "weeks");

  await addStage("Cart open");
  await addToStage(page, "repeat");
  await fillField(panel, "Every", "3");
  await fillField(panel, "Maximum number of times", "3");
  await chooseOption(panel, "Add to repeated actions", "Send email");
  await chooseOption(panel, "Template", "Cart reminder");
  await card("cart_open").getByText("Email: Cart reminder").waitFor();
  await card("cart_open").getByText("every 3 days, up to 3 times").waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);

  await addTransition();
  await fillField(panel, "Signal", "order.placed");
  await chooseOption(panel, "Next stage", "New end stage: converted");
  await addTransition("Time delay");
  await fillField(panel, "Wait", "14");
  await chooseOption(panel, "Next stage", "New end stage: lost");
  await select("converted");
  await fillField(panel, "Name", "Purchased");
  await chooseOption(panel, "Add to actions on entry", "Send email");
  await startPlainEmail(panel, "Thank you");
  await fillField(panel, "Message", "Your order is on its way.");

  await button(page, "Test").click();
  await button(tests, "Send cart.updated").click();
  for (const round of [0, 1]) {
    await button(tests, "Skip ahead 3 days").click();
    await tests.getByText("Send email “Your cart is waiting, friend”").nth(round).waitFor();
  }
  await button(tests, "Send order.placed").click();
  await tests.getByText("Send email “Thank you” (ada@example.com)").waitFor();
  await button(tests, "Save as test").click();
  await user.sees("1 test passes");
  expect(await user.accessibilityViolations()).toEqual([]);
  await publish();

  expect(await liveJourney(workspace, "abandoned_cart")).toEqual({
    journey: "abandoned_cart",
    title: "Abandoned cart",
    reentry: { mode: "after_exit", wait: "1w" },
    entry: [{ on: "cart.updated", where: "signal.data.total > 20" }],
    exit: [{ on: "cart.emptied", outcome: "cart_emptied" }],
    stages: [
      {
        stage: "cart_open",
        title: "Cart open",
        repeat: [{ every: "3d", at_most: 3, do: [{ email: { to: customerAddress, template: "cart_reminder" } }] }],
        transitions: [
          { to: "purchased", on: "order.placed" },
          { to: "lost", after: "14d" },
        ],
      },
      {
        stage: "purchased",
        title: "Purchased",
        end: "converted",
        enter: [{ email: { to: customerAddress, subject: "Thank you", text: `Your order is on its way.${footer}` } }],
      },
      { stage: "lost", end: "lost" },
    ],
  });
  expect(await draftIds(workspace)).toEqual([]);

  await send(api, [{ who: "ann@example.com", type: "cart.updated", data: { total: 35 } }], workspace);
  await send(api, [{ who: "ann@example.com", type: "order.placed" }], workspace);
  await readFirstEmail(user, workspace, "Thank you", "Your order is on its way.");
  expect(user.errors).toEqual([]);
}, 240_000);

test(
  "a webinar journey with a confirmation, date reminders and a sales task is built on the canvas",
  { tags: ["slow"], timeout: 240_000 },
  async () => {
    const workspace = `webinar-${runId}`;
    const { user, page, panel, card, tests, addBlock, select, publish, addStage, addTransition } = await blankCanvas(
      workspace,
      { stages: true },
    );
    await fillField(panel, "Name", "Webinar 2027");
    await fillField(panel, "Signal", "webinar.registered");
    await panel.getByText("More options").last().click();
    await button(panel, "Add variable").click();
    await fillField(panel, "Variable name", "starts");
    await chooseOption(panel, "Type", "Date and time");
    await fillField(panel, "Value from", "signal.data.starts");
    await fillField(panel, "Time zone", "Europe/Amsterdam");

    await addStage("Registered");
    await addBlock("Email");
    await startPlainEmail(panel, "You are registered");
    await fillField(panel, "Message", "Thanks for registering, {{ customer.name }}.\nSee you there!");
    await addToStage(page, "reminder");
    await fillField(panel, "Date field", "vars.starts");
    await button(panel, "Add another time").click();
    await fillField(panel, "Time before (2)", "1");
    await chooseOption(panel, "Time before (2): unit", "hours");
    await chooseOption(panel, "Add to reminder actions", "Send email");
    await startPlainEmail(panel, "Reminder");
    await pickValue(field(panel, "Insert field").first(), "round");
    await fillField(panel, "Message", "We start soon.");
    await card("registered").getByText("1 day and 1 hour before “starts”").waitFor();
    expect(await user.accessibilityViolations()).toEqual([]);

    await addTransition();
    await chooseOption(panel, "Next stage", "None: act and stay");
    await fillField(panel, "Signal", "webinar.moved");
    await button(panel, "Update starts too").click();
    await chooseOption(panel, "Add to actions on transition", "Send email");
    await startPlainEmail(panel, "New date");
    await fillField(panel, "Message", "The webinar has moved.");
    await chooseOption(panel, "Recipient", "A colleague");
    await fillField(panel, "To", "events@example.com");
    await card("registered").getByText("stay", { exact: true }).waitFor();

    await addTransition("Time delay");
    await chooseOption(panel, "Wait: type", "Date from a field");
    await fillField(panel, "Date field", "vars.starts");
    await fillField(panel, "Offset", "3");
    await chooseOption(panel, "Offset: unit", "hours");
    await chooseOption(panel, "Offset: direction", "after");
    await chooseOption(panel, "Next stage", "New end stage: lost");
    await addTransition();
    await fillField(panel, "Signal", "webinar.attended");
    await chooseOption(panel, "Next stage", "New end stage: converted");
    await chooseOption(panel, "Add to actions on transition", "Create task");
    await fillField(panel, "Title", "Call the attendee");
    await fillField(panel, "Assign to", "sales");
    await fillField(panel, "Due in", "2");
    await fillField(panel, "Outcomes", "won");
    await fillField(panel, "Outcomes", "lost");
    await button(panel, "Back to Registered").click();
    await button(panel, "Move transition 3 up").click();
    await select("converted");
    await fillField(panel, "Name", "Attended");

    await button(page, "Test").click();
    await button(tests, "Send webinar.registered").click();
    // The message needs a name, so it fails for a customer without one, as it would in production.
    await tests.getByText("“Email: You are registered” fails: customer.name is not set").waitFor();
    await button(tests, "Edit data").click();
    await button(tests, "Add attribute").click();
    await fillField(tests, "Name of attribute 1", "name");
    await fillField(tests, "Value of attribute 1", "Ada");
    await tests.getByText("Send email “You are registered”").waitFor();
    await button(tests, "Add property").click();
    await fillField(tests, "Name of property 1", "starts");
    await fillField(tests, "Value of property 1", "2031-03-01T15:00");
    await tests.getByRole("button", { name: /^Skip ahead \d+ days/ }).click();
    await tests.getByText("Send email “Reminder 1”").waitFor();
    await button(tests, "Send webinar.moved").click();
    await tests.getByText("Send email “New date”").waitFor();
    await button(tests, "Skip ahead 23 hours").click();
    await tests.getByText("Send email “Reminder 2”").waitFor();
    await button(tests, "Send webinar.attended").click();
    await tests.getByText("Create task “Call the attendee” (sales)").waitFor();
    await button(tests, "Save as test").click();
    await user.sees("1 test passes");
    await publish();

    expect(await liveJourney(workspace, "webinar_2027")).toEqual({
      journey: "webinar_2027",
      title: "Webinar 2027",
      reentry: { mode: "after_exit", restart: true },
      zone: "Europe/Amsterdam",
      variables: { starts: { type: "time", from: "signal.data.starts", on: ["webinar.registered", "webinar.moved"] } },
      entry: [{ on: "webinar.registered" }],
      stages: [
        {
          stage: "registered",
          title: "Registered",
          enter: [
            {
              email: {
                to: customerAddress,
                subject: "You are registered",
                text: `Thanks for registering, {{ customer.name }}.\nSee you there!${footer}`,
              },
            },
          ],
          remind: [
            {
              before: "vars.starts",
              by: ["1d", "1h"],
              do: [
                { email: { to: customerAddress, subject: "Reminder {{ round }}", text: `We start soon.${footer}` } },
              ],
            },
          ],
          transitions: [
            {
              on: "webinar.moved",
              do: [
                {
                  email: {
                    to: "events@example.com",
                    internal: true,
                    subject: "New date",
                    text: "The webinar has moved.",
                  },
                },
              ],
            },
            {
              to: "attended",
              on: "webinar.attended",
              do: [{ task: { title: "Call the attendee", to: "sales", due: "2d", outcomes: ["won", "lost"] } }],
            },
            { to: "lost", after: { field: "vars.starts", offset: "3h" } },
          ],
        },
        { stage: "lost", end: "lost" },
        { stage: "attended", title: "Attended", end: "converted" },
      ],
    });

    const registration = {
      type: "webinar.registered",
      data: { starts: "2031-03-01T15:00" },
      attributes: { name: "Ann" },
    };
    await send(api, [{ who: "ann@example.com", ...registration }], workspace);
    await readFirstEmail(user, workspace, "You are registered", "Thanks for registering, Ann.");

    // The journey's page draws the same rows, with counts.
    await user.open(`/w/${workspace}/journeys/webinar_2027#as=drawing`);
    await card("registered").getByText("1 day and 1 hour before “starts”").waitFor();
    await card("registered").getByText("stay", { exact: true }).waitFor();
    await expect
      .poll(() => card("registered").locator("[data-count=sent]").allTextContents())
      .toEqual(["1 sent", "0 sent", "0 sent"]);
    await select("registered");
    await expect
      .poll(() => group(page, "Email: You are registered").getByRole("definition").allInnerTexts())
      .toEqual(["1", "Not tracked", "Not tracked", "0", "0"]);
    expect(await user.accessibilityViolations()).toEqual([]);
    expect(user.errors).toEqual([]);
  },
);

test(
  "a loan journey with entry options, filters and signal history is built from catalogue fields",
  { tags: ["slow"], timeout: 240_000 },
  async () => {
    const workspace = `loan-${runId}`;
    const endpoint = { name: "scoring", url: `${inject("console")}/score` };
    await api.journeys.putEndpoint({ workspace, endpoint, actor: "Ada" });
    const who = "ann@example.com";
    await send(
      api,
      [
        { who, type: "loan.applied", data: { amount: 900 }, attributes: { income: 5 } },
        { who, type: "file.uploaded", data: { kind: "passport" } },
        { who, type: "loan.declined" },
      ],
      workspace,
    );
    const { user, page, panel, card, select, publish, addStage, addTransition } = await blankCanvas(workspace, {
      stages: true,
    });
    const expectSuggestions = (input: Locator) => expect.poll(() => suggestedValues(input), { timeout: 40_000 });
    await fillField(panel, "Name", "Loan");
    await expectSuggestions(field(panel, "Signal")).toContain("loan.applied");
    await fillField(panel, "Signal", "loan.applied");
    await addCondition(panel, "Something else…");
    await panel.getByText("Enter a signal for each condition.").waitFor();
    await fillField(panel, "What they did", "loan.declined");
    await chooseOption(panel, "Operator", "did not happen before");
    await limitToLast(panel, 30);

    await addStage("Documents");
    await addTransition();
    await chooseOption(panel, "Trigger", "All signals received");
    for (const [index, kind] of ["passport", "payslip"].entries()) {
      await fillField(panel, "Add a signal", "file.uploaded");
      const filter = group(panel, `Filter for signal ${index + 1}`);
      await button(filter, "Add condition").click();
      await expectSuggestions(field(filter, "Field")).toContain("signal.data.kind");
      await expectSuggestions(field(filter, "Field")).not.toContain("signal.data.amount");
      await fillField(filter, "Field", "kind");
      await fillField(filter, "Value", kind);
    }
    await card("documents").getByText("file.uploaded (kind is passport) and file.uploaded (kind is payslip)").waitFor();
    expect(await user.accessibilityViolations()).toEqual([]);
    await chooseOption(panel, "Next stage", "New end stage: converted");
    await chooseOption(panel, "Add to actions on transition", "Call webhook");
    await chooseOption(panel, "Endpoint", "scoring");
    await button(panel, "Add field").click();
    await fillField(panel, "Name of field 1", "income");
    await fillField(panel, "Value of field 1", "{{ customer.income }}");
    await panel.getByLabel(/^Keep numbers/).check();

    await button(page, "Journey settings").click();
    await button(panel, "loan.applied, if loan.declined did not happen in the last 30 days").click();
    await group(panel, "Entry triggers").getByText("More options").click();
    await chooseOption(panel, "Start in", "Documents");
    await fillField(panel, "Last day", "2040-12-31");
    await fillField(panel, "Maximum number of entries", "500");
    await select("documents");
    await fillField(panel, "Name", "Papers");
    await publish();

    const upload = (kind: string) => ({ on: "file.uploaded", where: `signal.data.kind == "${kind}"` });
    expect(await liveJourney(workspace, "loan")).toEqual({
      journey: "loan",
      title: "Loan",
      reentry: { mode: "after_exit", restart: true },
      entry: [
        {
          on: "loan.applied",
          when: '!earlier("loan.declined", "30d")',
          stage: "papers",
          until: "2040-12-31",
          at_most: 500,
        },
      ],
      stages: [
        {
          stage: "papers",
          title: "Papers",
          transitions: [
            {
              to: "converted",
              all: [upload("passport"), upload("payslip")],
              do: [{ webhook: { to: "scoring", body: { income: "{{ customer.income | json }}" } } }],
            },
          ],
        },
        { stage: "converted", end: "converted" },
      ],
    });
    await user.open(`/w/${workspace}/journeys/loan#as=drawing`);
    await user.sees("until 31 Dec 2040, 0 of 500");
    expect(user.errors).toEqual([]);
  },
);

test("a new journey is saved as a draft of its own, and never replaces another journey", async () => {
  const workspace = `drafts-${runId}`;
  const minimalJourney = (id: string) => `journey: ${id}\nentry: [{ on: a }]\nstages: [{ stage: one, end: done }]\n`;
  await api.journeys.publish({ workspace, text: minimalJourney("webinar"), actor: "Ada" });
  await api.journeys.publish({ workspace, text: minimalJourney("deleted"), actor: "Ada" });
  await api.journeys.delete({ workspace, journey: "deleted", actor: "Ada" });
  const { user, page, panel, addBlock } = await blankCanvas(workspace, { developer: true });
  await fillField(panel, "Name", "Newsletter");
  await expect.poll(() => draftIds(workspace)).toEqual(["newsletter"]);
  await fillField(panel, "Name", "Webinar");
  await expect.poll(() => draftIds(workspace)).toEqual(["webinar_2"]);
  await fillField(panel, "ID", "Webinar 2027");
  await panel.getByText(/^Use up to 32 lowercase letters/).waitFor();
  await fillField(panel, "ID", "webinar");
  await panel.getByText("Another journey or draft already uses this ID.").waitFor();
  await page.waitForURL(/#draft=webinar_2/);
  await page.reload();
  await page.getByRole("heading", { level: 1, name: "Webinar", exact: true }).waitFor();

  // Leaving at once still saves the draft, and New journey starts another.
  await user.click(user.link("Journeys"));
  await user.click(user.link("New journey"));
  await user.click(user.link("Start from scratch"));
  await fillField(panel, "Name", "Win-back");
  await user.click(user.link("Journeys"));
  await user.link("Win-back").waitFor();
  expect(await draftIds(workspace)).toEqual(["webinar_2", "win_back"]);

  await user.click(user.link("Win-back"));
  await fillField(panel, "ID", "deleted");
  await fillField(panel, "Signal", "a");
  await addBlock("End");
  await button(page, "Publish…").click();
  await user.sees(/already uses the ID/);
  expect(await button(page.getByRole("dialog"), "Publish").isDisabled()).toBe(true);
  expect((await api.journeys.get({ workspace, journey: "webinar" })).text).toBe(minimalJourney("webinar"));
});

test("the builder shows errors at their fields, and preserves an expression that condition rows cannot represent", async () => {
  const workspace = `form-errors-${runId}`;
  const text = `journey: shop
entry: [{ on: a }]
stages:
  - stage: open
    transitions:
      - to: done
        on: b
        when: size(customer.tags)>0 && customer.plan=='pro'
  - { stage: done, end: converted }
`;
  await api.journeys.publish({ workspace, text, actor: "Ada" });
  const { user, page, panel } = await blankCanvas(workspace, { developer: true });
  await user.open(`/w/${workspace}/journeys/shop/edit#at=open/1&view=stages`);
  await fillField(panel, "Signal", "Invite Sent");
  await panel.getByText(/^A signal name cannot contain spaces/).waitFor();
  await user.sees("No changes");
  await fillField(panel, "Signal", "");

  const conditions = group(panel, "Only if");
  expect(await field(conditions, "Expression").inputValue()).toBe("size(customer.tags)>0");
  await addCondition(conditions, "A group of conditions");
  await conditions.getByText("Enter a field for each condition.").waitFor();
  expect(await button(page, "Publish…").isDisabled()).toBe(true);
  const [first, second] = [1, 2].map((row) => group(group(conditions, "Group 3"), `Condition ${row}`)) as [
    Locator,
    Locator,
  ];
  await fillField(first, "Field", "country");
  await chooseOption(first, "Operator", "is one of");
  await fillField(first, "Value", "US, CA");
  await fillField(second, "Field", "vip");
  await chooseOption(second, "Operator", "is true");
  await expect
    .poll(async () => (await api.journeys.getDraft({ workspace, journey: "shop" })).draft?.text)
    .toBe(
      text.replace("'pro'", `'pro' && (string(customer.country).matches("(?i)^(US|CA)$") || customer.vip == true)`),
    );
  expect(await user.accessibilityViolations()).toEqual([]);

  await chooseOption(panel, "Trigger", "Time delay");
  await fillField(panel, "Wait", "3 days");
  await panel.getByText("Enter a whole number, and choose the unit beside it.").waitFor();
  await chooseOption(panel, "Trigger", "Manual");
  await button(page, "1 warning").click();
  await page
    .getByRole("region", { name: "Problems" })
    .getByRole("button", { name: /All transitions are manual/ })
    .click();
  await group(panel, "Transitions")
    .getByText(/All transitions are manual/)
    .waitFor();

  // The server's own messages appear at the field too.
  await button(page, "Journey settings").click();
  await panel.getByText("More options").last().click();
  await fillField(panel, "Time zone", "Mars/Olympus");
  await panel.locator('[data-path="zone"]').getByText("Mars/Olympus").waitFor();
  expect(user.errors).toEqual([]);
});
