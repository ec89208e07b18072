// A split is built, tested and read; a version is rolled out; a journey goes from a sandbox to another workspace.
import { afterEach, expect, inject, test } from "vitest";
import { parsePlainValue } from "../../src/document";
import { sharedBrowser } from "../support/browser";
import { blankCanvas, button, chooseOption, fillField, field, openAdvanced, stepButton } from "../support/canvas";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId, send } from "../support/world";

const api = apiOf(inject("server"));
const browser = await sharedBrowser();

afterEach(releaseAllUsers);

test("a split is built on the canvas, and a test customer is put in each group", async () => {
  const workspace = `split-${runId}`;
  const {
    user,
    page,
    panel,
    card,
    tests,
    addBlock,
    select,
    publish: publishDraft,
  } = await blankCanvas(workspace, { stages: true, developer: true });
  await fillField(panel, "Name", "Offer");
  await fillField(panel, "Signal", "trial.started");
  await addBlock("Split");
  await page.keyboard.type("Choose\n");
  await fillField(panel, "Experiment ID", "discount");
  await openAdvanced(page);
  await field(panel, "Stage type").waitFor();
  expect(await button(panel, "Add transition").count()).toBe(0);

  await panel.getByRole("button", { name: /^Control: 50%/ }).click();
  await fillField(panel, "Share (%)", "20");
  await panel.getByLabel("Holdout").check();
  await chooseOption(panel, "Next stage", "New end stage: lost");
  await select("choose");
  await panel.getByRole("button", { name: /^Variant: 50%/ }).click();
  await chooseOption(panel, "Next stage", "New end stage: converted");
  await select("choose");
  await user.sees("The shares add up to 70");
  await card("choose").getByText("Variant: 50%").click();
  await fillField(panel, "Share (%)", "80");
  await select("converted");
  await fillField(panel, "Name", "Won");
  await select("choose");
  await button(panel, "Add metric").click();
  await fillField(panel, "Metric name", "Revenue");
  await fillField(panel, "Signals to count", "order.paid");
  await fillField(panel, "Amount", "signal.data.amount");
  await user.sees("No problems");
  expect(await user.accessibilityViolations()).toEqual([]);

  await button(page, "Test").click();
  await button(tests, "Add customer").click();
  await chooseOption(tests, "Group in Discount", "Control: 20%, holdout");
  await tests.getByRole("button", { name: /trial\.started/ }).click();
  await tests.getByText(/in group Control of Discount/).waitFor();
  await chooseOption(tests, "Group in Discount", "Variant: 80%");
  await tests.getByText(/in group Variant of Discount/).waitFor();

  await publishDraft();
  expect(parsePlainValue((await api.journeys.get({ workspace, journey: "offer" })).text)).toHaveProperty(
    ["stages", 0, "split"],
    {
      name: "discount",
      groups: [
        { group: "control", share: 20, to: "lost", holdout: true },
        { group: "variant", share: 80, to: "won" },
      ],
      metrics: [{ title: "Revenue", on: "order.paid", sum: "signal.data.amount" }],
    },
  );
  expect(user.errors).toEqual([]);
});

const trialJourney = `journey: trial
goal: { stage: paid, within: 14d }
entry: [{ on: trial.started }]
stages:
  - stage: choose
    split:
      name: offer
      groups:
        - { group: control, share: 50, to: waiting, holdout: true }
        - { group: discount, share: 50, to: offered }
  - { stage: offered, transitions: [{ to: paid, on: [order.paid, coupon.used] }] }
  - { stage: waiting, transitions: [{ to: paid, on: order.paid }] }
  - { stage: paid, end: converted }
`;

test("the journey page names an experiment's winning group, and can roll out a new version", async () => {
  const workspace = `winner-${runId}`;
  await publish(api, trialJourney, "Ada", workspace);
  const steps = (type: string, count: number) =>
    Array.from({ length: count }, (_, number) => ({ who: `c${number}@example.com`, type }));
  await send(api, steps("trial.started", 320), workspace);
  await send(api, [...steps("order.paid", 30), ...steps("coupon.used", 200)], workspace);
  const user = await User.create(browser, inject("console"), { width: 1440, height: 1000 });
  const { page } = user;
  await user.open(`/w/${workspace}/journeys/trial`);
  const results = page.getByRole("region", { name: "Experiment: Offer" });
  await results.getByText("Discount is the winner.").waitFor();
  await results.getByRole("row", { name: /Discount.*Better/ }).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);

  await page.getByRole("link", { name: "Edit", exact: true }).click();
  const panel = page.getByRole("region", { name: "Side panel" });
  await fillField(panel, "Name", "Trial offer");
  await button(page, "Publish…").click();
  const dialog = page.getByRole("dialog");
  await field(dialog, "Share of new entries (%)").fill("10");
  await button(dialog, "Publish version 2").click();
  await user.sees("Version 2 is live for 10% of new entries");

  await user.open(`/w/${workspace}/journeys/trial`);
  await user.sees("Version 2 is live for 10% of new entries. The others enter version 1.");
  await button(page, "Change share…").click();
  await field(dialog, "Share of new entries (%)").fill("100");
  expect(await user.accessibilityViolations()).toEqual([]);
  await button(dialog, "Complete rollout").click();
  await button(page, "Change share…").waitFor({ state: "detached" });
  const { journey } = await api.journeys.get({ workspace, journey: "trial" });
  expect([journey?.liveVersion, journey?.rollout]).toEqual([2, undefined]);
  expect(user.errors).toEqual([]);
});

test("an experiment's winning group is not recommended if it earns less revenue", async () => {
  const workspace = `split-revenue-${runId}`;
  const metrics = "      metrics: [{ title: Revenue, on: [order.paid, coupon.used], sum: signal.data.amount }]\n";
  await publish(api, trialJourney.replace("      groups:\n", `${metrics}      groups:\n`), "Ada", workspace);
  const steps = (type: string, count: number, data = {}) =>
    Array.from({ length: count }, (_, number) => ({ who: `c${number}@example.com`, type, data }));
  // The groups differ in each run, so there must be enough customers for any split to give a clear lead.
  await send(api, steps("trial.started", 640), workspace);
  await send(api, [...steps("coupon.used", 400), ...steps("order.paid", 60, { amount: 10 })], workspace);
  const stages = await Promise.all(
    steps("", 120).map(async ({ who }) => {
      const execution = { workspace, journey: "trial", customer: { name: "email", value: who } };
      return { who, stage: (await api.executions.get({ execution })).execution?.stage };
    }),
  );
  const heldOut = stages.filter(({ stage }) => stage === "waiting");
  await send(
    api,
    heldOut.map(({ who }) => ({ who, type: "order.paid", data: { amount: 900 } })),
    workspace,
  );
  const user = await User.create(browser, inject("console"), { width: 1440, height: 1000 });
  await user.open(`/w/${workspace}/journeys/trial`);
  const results = user.page.getByRole("region", { name: "Experiment: Offer" });
  await results.getByText("Discount leads on the goal, but is behind on Revenue.").waitFor();
  await results.getByRole("columnheader", { name: "Per customer" }).waitFor();
  await results.getByText(/signals in Discount had no numeric amount/).waitFor();
  expect(await results.getByText(/Publish new shares/).count()).toBe(0);
  expect(await user.accessibilityViolations()).toEqual([]);
  expect(user.errors).toEqual([]);
});

test("without a goal, an experiment compares conversions", async () => {
  const workspace = `no-goal-${runId}`;
  await publish(api, trialJourney.replace(/^goal: .*\n/m, ""), "Ada", workspace);
  await send(api, [{ who: "ann@example.com", type: "trial.started" }], workspace);
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${workspace}/journeys/trial`);
  const results = user.page.getByRole("region", { name: "Experiment: Offer" });
  await results.getByRole("columnheader", { name: "Converted" }).waitFor();
  await results.getByText(/^No winner yet/).waitFor();
  expect(user.errors).toEqual([]);
});

const orderJourney = `journey: order
entry: [{ on: order.placed }]
stages:
  - stage: placed
    enter:
      - webhook: { to: warehouse, body: { for: "{{ customer.email }}" } }
      - email: { to: "{{ customer.email }}", template: thanks }
    end: converted
`;

test("a sandbox workspace shows its captured messages, and its journey can be copied to another workspace", async () => {
  const sandbox = `rehearsal-${runId}`;
  const real = `real-${runId}`;
  await publish(api, trialJourney, "Ada", real);
  const user = await User.create(browser, inject("console"), { width: 1440, height: 900 });
  const { page } = user;
  const dialog = page.getByRole("dialog");
  await user.open(`/w/${real}/journeys`);
  await user.button(/^Workspace:/).click();
  await user.button("New workspace").click();
  await field(dialog, "Name").fill(sandbox);
  await dialog.getByLabel("Sandbox").check();
  await button(dialog, "Create workspace").click();
  await user.sees("This workspace is a sandbox.");

  await api.journeys.putEndpoint({ workspace: sandbox, endpoint: { name: "warehouse", url: inject("server") } });
  await api.templates.put({ workspace: sandbox, name: "thanks", text: "Subject: Thank you\n\nIt is on its way." });
  await publish(api, orderJourney, "Ada", sandbox);
  await send(api, [{ who: "ada@example.com", type: "order.placed" }], sandbox);
  await user.link("View captured actions").click();
  const messages = page.getByRole("list", { name: "Messages" });
  await messages.getByRole("link", { name: /Thank you/ }).waitFor();
  await messages.getByRole("link", { name: /Webhook.*warehouse/ }).click();
  await user.sees('{"for":"ada@example.com"}');
  expect(await user.accessibilityViolations()).toEqual([]);

  await user.open(`/w/${sandbox}/journeys/order`);
  await user.pick("More actions", "Copy to workspace…");
  await chooseOption(dialog, "Workspace", real);
  await button(dialog, "Copy as draft").click();
  await user.sees("Copied templates: Thanks.");
  await user.sees("Missing endpoints: warehouse.");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.button("Open draft").click();
  await stepButton(page, /^Email/).waitFor();
  expect(page.url()).toContain(`/w/${real}/`);
  expect(user.errors).toEqual([]);
});
