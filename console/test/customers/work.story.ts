// Tasks and incoming webhooks.
import { afterEach, beforeAll, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { type Api, apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId, send } from "../support/world";

const browser = await sharedBrowser();
let api: Api;

beforeAll(() => {
  api = apiOf(inject("server"));
});
afterEach(releaseAllUsers);

const creditJourney = `
journey: credit
entry: [{ on: loan.asked }]
stages:
  - stage: asked
    enter: [{ task: { to: underwriting, title: "Look at {{ customer.email }}", due: "{{ signal.data.due }}", await: look } }]
    transitions:
      - { to: granted, when: action.look.result == "yes" }
      - { to: declined, when: action.look.status == "done" }
      - { to: declined, when: action.look.status == "failed" }
      - { to: declined, on: loan.withdrawn }
  - { stage: granted, end: converted }
  - { stage: declined, end: lost }
`;

test("a user claims and completes a task, and the customer moves on", async () => {
  const space = `work-${runId}`;
  await publish(api, creditJourney, "Kim", space);
  const sendRequestSignal = (name: string, due: string) =>
    send(
      api,
      [{ who: `${name}@example.com`, type: "loan.asked", data: { due }, attributes: { email: `${name}@example.com` } }],
      space,
    );
  await sendRequestSignal("ben", "2099-01-01T00:00:00Z");
  await sendRequestSignal("ann", "2020-01-01T00:00:00Z");
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${space}/`);
  await user.navigateTo("Journeys", "Tasks");
  await user.sees("2 open tasks, 1 overdue");
  const rows = user.page.locator("tbody tr");
  expect(await rows.first().textContent()).toMatch(/Look at ann@example.com.*overdue/);
  await user.click(rows.first().getByRole("button", { name: "Assign to me" }));
  await rows.first().getByText("You", { exact: true }).waitFor();
  // Ada claims the second task before this user can.
  const { tasks } = await api.tasks.list({ workspace: space });
  await user.page.route("**/sojourn.v1.Tasks/List", (route) => route.abort());
  await api.tasks.claim({ workspace: space, id: tasks[1]?.id, to: "Ada", requestId: "1", actor: "Ada" });
  await user.click(rows.nth(1).getByRole("button", { name: "Assign to me" }));
  await user.sees("This task is now assigned to Ada");
  await user.page.unroute("**/sojourn.v1.Tasks/List");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(rows.first().getByRole("button", { name: "Complete…" }));
  await user.click(user.page.getByRole("radio", { name: "no", exact: true }));
  await user.sees("The customer moves to Declined.");
  // "Yes" still matches the journey's outcome, although its letter case differs.
  await user.click(user.page.getByRole("radio", { name: "Other" }));
  await user.page.getByLabel("Value").fill("Yes");
  await user.sees("The customer moves to Granted.");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Complete task"));
  await user.sees("1 open task");
  const credit = { workspace: space, customer: { name: "email", value: "ann@example.com" }, journey: "credit" };
  await expect.poll(async () => (await api.executions.get({ execution: credit })).execution?.stage).toBe("granted");
  // the other customer leaves while their task is open
  await send(api, [{ who: "ben@example.com", type: "loan.withdrawn" }], space);
  await rows.first().getByText("Journey ended as lost").waitFor();
});

const saleJourney = `
journey: sale
entry: [{ on: demo.asked }]
stages:
  - stage: calling
    enter: [{ task: { to: sales, title: Call back, outcomes: [won, lost, no answer], await: call } }]
    remind: { before: "2099-01-01", by: 1d, do: [log: soon] }
    transitions:
      - { when: action.call.result == "no answer", do: [log: try again] }
      - { to: checking, when: action.call.result == "won" }
      - { to: lost, when: action.call.result == "lost" }
  - { stage: checking, transitions: [{ to: bought, when: has(customer.email) }] }
  - { stage: bought, title: Contract signed, end: converted }
  - { stage: lost, end: lost }
`;

test("completing a task offers only its defined outcomes, and the notes appear in the timeline", async () => {
  const space = `outcomes-${runId}`;
  await publish(api, saleJourney, "Kim", space);
  await send(api, [{ who: "ann@example.com", type: "demo.asked" }], space);
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${space}/tasks`);
  await user.click(user.link("ann@example.com"));
  await user.sees("Runs actions and stays");
  const record = user.page.url();
  await user.open(`/w/${space}/tasks`);
  await user.click(user.button("Complete…"));
  const choice = (name: string) => user.page.getByRole("radio", { name, exact: true });
  await user.click(choice("no answer"));
  await user.sees("The customer stays in Calling.");
  expect(await choice("Other").count()).toBe(0);
  await user.click(choice("won"));
  await user.sees("The customer moves to Contract signed. The journey ends as converted.");
  await user.page.getByLabel("Notes (optional)").fill("Signs on Monday");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Complete task"));
  await user.sees("No open tasks");
  await user.page.goto(record);
  await user.sees(/chose won: Signs on Monday/);
  expect(user.errors).toEqual([]);
});

test("a user creates a hook for an application, and sees the results of its deliveries", async () => {
  const space = `hook-${runId}`;
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${space}/signals`);
  await user.openSettings("Connections", "Incoming webhooks");
  await user.click(user.button("New webhook…"));
  await user.type("shop");
  const sent = { buyer: { mail: "ann@example.com" }, total: 45 };
  await user.page.getByLabel("Sample payload").fill(JSON.stringify(sent));
  await user.page.getByLabel("Signal type").fill("shop.order.paid");
  await user.page.getByLabel("Field").fill("/buyer/mail");
  await user.sees("ann@example.com");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button(/^Create$/));
  const address = user.page.getByText(/^http.*\/hooks\//);
  await user.sees("No deliveries yet");
  const post = async (body: object) =>
    (await fetch((await address.first().textContent()) ?? "", { method: "POST", body: JSON.stringify(body) })).status;
  expect([await post(sent), await post({ total: 1 })]).toEqual([200, 200]);
  const rows = user.page.getByRole("table", { name: "Recent deliveries" }).locator("tbody tr");
  await expect.poll(() => rows.count(), { timeout: 20_000 }).toBe(2);
  expect(await rows.first().textContent()).toMatch(/without a customer.*buyer\/mail/);
  await rows.nth(1).getByRole("link", { name: "ann@example.com" }).waitFor();
  await user.click(user.button("Send test payload…"));
  await user.click(user.button("Send payload"));
  await rows.first().getByRole("link", { name: "test@example.com" }).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  expect(user.errors).toEqual([]);
});
