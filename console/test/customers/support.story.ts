// A support agent's tasks: finding a customer, seeing why they are stuck, and intervening.
import type { Route } from "playwright-core";
import { afterEach, beforeAll, describe, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { type Api, apiOf, startReceiver } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { seedFailedActions, publish, runId, send, workspace } from "../support/world";

const browser = await sharedBrowser();
let api: Api;

beforeAll(() => {
  api = apiOf(inject("server"));
});
afterEach(releaseAllUsers);

const email = (who: string) => ({ name: "email", value: `${who}@example.com` });

async function executionOf(who: string, journey = "welcome") {
  const { execution } = await api.executions.get({ execution: { workspace, customer: email(who), journey } });
  if (!execution) throw new Error(`${who} has no execution`);
  return execution;
}

/**
 * Creates a customer and waits for the two-second timer to move them. Otherwise the page could show the earlier stage,
 * and the server would refuse commands from it.
 */
async function createRemindedCustomer(who: string) {
  await send(api, [{ who: `${who}@example.com`, type: "web.signup" }]);
  await expect.poll(async () => (await executionOf(who)).stage, { interval: 200 }).toBe("nudged");
}

/** Opens Home, where every task starts, and waits for its metrics. */
async function openHome(options?: Parameters<typeof User.create>[2]) {
  const user = await User.create(browser, inject("console"), options);
  await user.open("/");
  await user.sees("Entries and conversions per day");
  return user;
}

async function findCustomer(user: User, who: string, name = `${who}@example.com`) {
  await user.page.getByRole("combobox", { name: "Search" }).waitFor();
  await user.press("/");
  await user.type(`${who}@example.com`);
  await user.press("Enter");
  await user.page.getByRole("heading", { level: 1, name }).waitFor();
}

describe("a support person", () => {
  test("can press Enter in the search box before its code has loaded", async () => {
    const user = await User.create(browser, inject("console"));
    const requests: Route[] = [];
    await user.page.route(/\/assets\/find-[\w-]+\.js$/, (route) => void requests.push(route));
    await user.open(`/w/${workspace}/`);
    await user.page.getByRole("combobox", { name: "Search" }).fill("ada@example.com");
    await user.press("Enter");
    await expect.poll(() => requests.length).toBe(1);
    await requests[0]?.fallback();
    await user.page.getByRole("heading", { level: 1, name: "Ada Lovelace" }).waitFor();
  });

  test("finds a customer with two keystrokes, and sees why they are waiting and their full timeline", async () => {
    const user = await openHome();
    user.resetClickCount();
    await findCustomer(user, "ada", "Ada Lovelace");
    expect(user.clicks).toBe(2);
    await user.sees(/Waiting until Shop\.Order\.status is paid/);
    await user.sees("Signed up → Confirmed");
    expect(await user.page.getByText(/ set to |shard \d|no change/).count()).toBe(0);
    await user.click(user.page.getByText("What can happen next"));
    await user.sees("not met");
    await user.sees("is open, expected paid");
    await user.page.getByLabel("Technical detail").check();
    await user.sees("status set to open; total set to 45");
    expect(await user.accessibilityViolations()).toEqual([]);
    expect(user.errors).toEqual([]);
  });

  test("finds a customer by an identifier's prefix, in the search box and on a separate page", async () => {
    const user = await openHome();
    await user.page.getByRole("combobox", { name: "Search" }).fill("ada@");
    await user.page.getByRole("option", { name: /ada@example.com.*in 1 journey/ }).waitFor();
    await user.click(user.link("Customers"));
    await user.page.getByLabel("Search customers").fill("application_id=21300");
    const found = user.page.getByRole("table", { name: "Customers" });
    await found.getByRole("link", { name: "213007", exact: true }).click();
    await user.page.getByRole("heading", { level: 1, name: "213007" }).waitFor();
    await user.sees("213007@example.com");
    // Another identifier opens the same customer.
    await user.open(`/w/${workspace}/customers#email=213007@example.com`);
    await user.sees(/^Application ID213007$/);
    await user.sees(/^Waiting |^Ended /);
    expect(user.errors).toEqual([]);
  });

  test("moves a customer manually with three clicks, giving a reason", async () => {
    await createRemindedCustomer(`ines-${runId}`);
    const user = await openHome({ name: "" });
    await findCustomer(user, `ines-${runId}`);
    user.resetClickCount();
    await user.click(user.button("Move…"));
    await user.sees("Required: your name, a reason and a stage.");
    await user.type("Kim");
    await user.page.getByLabel("Reason").fill("She called us");
    await user.click(user.page.getByRole("radio", { name: /^Confirmed/ }));
    await user.sees(/Next step: “Wait /);
    expect(await user.accessibilityViolations()).toEqual([]);
    await user.click(user.button("Move to Confirmed"));
    expect(user.clicks).toBe(3);
    await user.sees(`ines-${runId}@example.com moved to Confirmed`);
    await user.sees(/→ Confirmed by Kim: She called us/);
    expect((await executionOf(`ines-${runId}`)).stage).toBe("confirmed");
    expect(user.errors).toEqual([]);
  });

  test("retries a failed action with two clicks", async () => {
    const own = `retry-${runId}`;
    const receiver = await startReceiver();
    await seedFailedActions(api, receiver, ["finn"], own);
    const user = await User.create(browser, inject("console"));
    await user.open(`/w/${own}/`);
    await findCustomer(user, "finn");
    await user.sees("webhook to scoring failed");
    user.resetClickCount();
    await user.click(user.button("Retry…"));
    await user.click(user.button("Retry action"));
    expect(user.clicks).toBe(2);
    const readExecutionState = async () => {
      const reference = { workspace: own, customer: email("finn"), journey: "score" };
      const { execution } = await api.executions.get({ execution: reference });
      return [execution?.stage, execution?.failed.length];
    };
    await expect.poll(readExecutionState, { timeout: 20_000 }).toEqual(["scored", 0]);
    await user.sees(/^Ended in “Scored” .* Outcome: converted/);
    expect(user.errors).toEqual([]);
    await receiver.stop();
  });

  test("clears the incident of an execution that has ended, with two clicks", async () => {
    const own = `clear-${runId}`;
    const note = [
      "journey: note",
      "entry: [{ on: desk.ticket.opened }]",
      "stages:",
      '  - { stage: open, transitions: [{ to: done, on: desk.ticket.closed, keep: { rate: "1 / signal.data.hours" } }] }',
      "  - { stage: done, end: done }",
    ].join("\n");
    await publish(api, note, "Kim", own);
    const who = "gil@example.com";
    await send(api, [{ who, type: "desk.ticket.opened" }], own);
    await send(api, [{ who, type: "desk.ticket.closed", data: { hours: 0 } }], own);
    const user = await User.create(browser, inject("console"));
    await user.open(`/w/${own}/`);
    await findCustomer(user, "gil");
    await user.sees(/cannot be computed/);
    user.resetClickCount();
    await user.click(user.button("Clear incident…"));
    await user.type("He has been informed");
    expect(await user.accessibilityViolations()).toEqual([]);
    await user.click(user.page.getByRole("button", { name: "Clear incident", exact: true }));
    expect(user.clicks).toBe(2);
    await user.sees("incident cleared by Kim: He has been informed");
    const { execution } = await api.executions.get({
      execution: { workspace: own, customer: email("gil"), journey: "note" },
    });
    expect(execution?.incident).toBeUndefined();
    expect(user.errors).toEqual([]);
  });

  test("retries an action that failed on a missing value, once the value is set", async () => {
    const own = `unrendered-${runId}`;
    const note = [
      "journey: note",
      "entry: [{ on: desk.ticket.opened }]",
      "stages:",
      '  - { stage: open, enter: [{ log: "in {{ customer.city }}" }], transitions: [{ to: done, on: desk.ticket.closed }] }',
      "  - { stage: done, end: done }",
    ].join("\n");
    await publish(api, note, "Kim", own);
    const who = "hal@example.com";
    for (const type of ["desk.ticket.opened", "desk.ticket.closed"]) await send(api, [{ who, type }], own);
    const user = await User.create(browser, inject("console"));
    await user.open(`/w/${own}/customers#email=${who}`);
    await user.sees(/log entry could not be prepared: .*city has never arrived/);
    await user.click(user.button("Retry…"));
    expect(await user.page.getByLabel("Use a new idempotency key").count()).toBe(0);
    await user.click(user.button("Retry action"));
    await user.sees(/still cannot be rendered/);
    await send(api, [{ who, type: "crm.synced", attributes: { city: "Delft" } }], own);
    await user.click(user.button("Retry action"));
    await user.sees(/log entry retried by Kim/);
    expect(user.errors).toEqual([]);
  });

  test("pauses and resumes an execution, whose signals are queued in between", async () => {
    await createRemindedCustomer(`jo-${runId}`);
    const user = await openHome();
    await findCustomer(user, `jo-${runId}`);
    await user.click(user.button("Pause…"));
    await user.type("Fraud is checked");
    await user.click(user.button("Pause record"));
    await user.sees("Paused by Kim: Fraud is checked. Nothing moves until it is resumed.");
    await send(api, [{ who: `jo-${runId}@example.com`, type: "web.email.confirmed" }]);
    await user.sees("1 signal is queued.");
    await user.click(user.button("Resume…"));
    await user.type("No fraud");
    await user.click(user.button("Resume record"));
    await expect.poll(async () => (await executionOf(`jo-${runId}`)).stage, { timeout: 20_000 }).toBe("confirmed");
    expect(user.errors).toEqual([]);
  });

  test("retries a move after a lost response, and it is applied only once", async () => {
    await createRemindedCustomer(`kit-${runId}`);
    const user = await openHome();
    await findCustomer(user, `kit-${runId}`);
    // The server applies the override, but its response is lost.
    await user.page.route(
      "**/sojourn.v1.Executions/Override",
      async (route) => {
        await route.fetch();
        await route.abort();
      },
      { times: 1 },
    );
    await user.click(user.button("Move…"));
    await user.type("He called us");
    await user.click(user.page.getByRole("radio", { name: /^Confirmed/ }));
    await user.click(user.button("Move to Confirmed"));
    await user.sees("The outcome is unknown");
    await user.click(user.button("Try again"));
    await user.sees(`kit-${runId}@example.com moved to Confirmed`);
    const { visit, stage } = await executionOf(`kit-${runId}`);
    const visits = (
      await api.executions.timeline({ execution: { workspace, customer: email(`kit-${runId}`), journey: "welcome" } })
    ).entries
      .flatMap((entry) => entry.parts.flatMap((part) => part.events))
      .filter((event) => event.what.case === "moved" && event.what.value.to === "confirmed");
    expect([stage, visits.length]).toEqual(["confirmed", 1]);
    expect(visit).toBeGreaterThan(1);
  });

  test("corrects an attribute, and a journey that waits for it moves on", async () => {
    const own = `attribute-${runId}`;
    const text =
      "journey: vip\nentry: [{ on: a.b }]\nstages: [{ stage: new, transitions: [{ to: top, when: customer.points > 100 }] }, { stage: top, end: converted }]";
    await publish(api, text, "Kim", own);
    await send(api, [{ who: "lea@example.com", type: "a.b", attributes: { points: 12 } }], own);
    const user = await User.create(browser, inject("console"));
    await user.open(`/w/${own}/customers#email=lea@example.com`);
    await user.click(user.button("Edit points"));
    await user.page.getByLabel("Value").fill("lots");
    await user.sees("Enter a number");
    expect(await user.accessibilityViolations()).toEqual([]);
    await user.page.getByLabel("Value").fill("120");
    await user.click(user.button("Save attribute"));
    await user.sees(/^Ended in “Top” .* Outcome: converted/);
    await user.click(user.button("Add attribute"));
    await user.type("zip");
    await user.page.getByLabel("Value").fill("01234");
    await user.click(user.button("Save attribute"));
    await user.sees("zip set to 01234");
    const { attributes } = await api.customers.get({ workspace: own, customer: email("lea") });
    expect(attributes.zip?.value?.kind).toEqual({ case: "string", value: "01234" });

    await user.click(user.button("Add attribute"));
    await user.type("zip");
    await user.sees("Saving replaces “01234”.");
    await user.button("Replace value").waitFor();
    expect(user.errors).toEqual([]);
  });

  test("sees user-supplied markup as plain text", async () => {
    const user = await openHome();
    await findCustomer(user, "<b>eve</b>");
    await user.page.getByLabel("Technical detail").check();
    await user.sees("plan set to <img src=x onerror=alert(1)>");
    expect(await user.page.locator("main b:text-is('eve'), main img").count()).toBe(0);
    expect(user.errors).toEqual([]);
  });

  test("gets advice when a customer is not found", async () => {
    const user = await openHome();
    await findCustomer(user, "nobody");
    await user.sees("Customer email=nobody@example.com not found");
    expect(await user.accessibilityViolations()).toEqual([]);
  });
});
