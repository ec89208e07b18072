// Operations on a whole journey, such as deleting it, and its conversion counts.
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { enterText } from "../support/picker";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId, send } from "../support/world";

const browser = await sharedBrowser();
const testWorkspace = `journeys-${runId}`;

afterEach(releaseAllUsers);

test("a journey without active customers is deleted with two clicks, and can be made live again", async () => {
  const text = "journey: mistake\nentry: [{ on: a.start }]\nstages: [{ stage: one, end: done }]\n";
  await publish(apiOf(inject("server")), text, "Ada", testWorkspace);
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${testWorkspace}/journeys/mistake`);
  user.resetClickCount();
  await user.click(user.button("Delete…"));
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Delete journey"));
  await user.sees(/version 1 · deleted/);
  expect(user.clicks).toBe(2);
  await user.click(user.link("Journeys"));
  await user.sees("No journeys yet");
  await user.page.goBack();
  await user.click(user.button("Activate…"));
  await user.page.getByLabel(/^Live/).check();
  await user.click(user.button("Activate journey"));
  await user.sees(/version 1 · Live/);
  expect(user.errors).toEqual([]);
});

const cart = `
journey: new_journey
title: Abandoned cart
reentry: { mode: after_exit }
entry: [{ on: cart.filled }]
exit: [{ on: order.phoned, outcome: converted }]
stages:
  - stage: signed_up
    title: Cart open
    transitions: [{ to: bought, on: order.paid }, { to: lost, on: cart.emptied }]
  - { stage: bought, end: converted }
  - { stage: lost, end: lost }
`;

test("every page shows the same conversion rate and denominator for a journey, and uses titles instead of IDs", async () => {
  const own = `rate-${runId}`;
  const api = apiOf(inject("server"));
  await publish(api, cart, "Ada", own);
  // Six entries by five customers. One converts in a stage, one by an exit rule, and one is lost and comes back.
  const steps = [
    "a cart.filled",
    "a order.paid",
    "b cart.filled",
    "b order.phoned",
    "c cart.filled",
    "c cart.emptied",
    "c cart.filled",
    "d cart.filled",
  ];
  for (const step of steps) {
    const [name, type = ""] = step.split(" ");
    await send(api, [{ who: `${name}@example.com`, type }], own);
  }
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${own}/signals`);
  await user.page.getByLabel("Customer", { exact: true }).fill("e@example.com");
  await enterText(user.page.getByLabel("Type"), "Invite Sent");
  await user.click(user.button("Send signal"));
  await user.page.getByLabel("Type").and(user.page.locator("[aria-invalid=true]")).waitFor();
  expect(await user.page.getByRole("alert").count()).toBe(1);
  await enterText(user.page.getByLabel("Type"), "cart.filled");
  await user.click(user.button("Send signal"));
  await user.sees("Abandoned cart: started in Cart open");

  for (const page of ["", "journeys", "paths#view=figures&stages=new_journey&figure=goal&rows=first&columns=none"]) {
    await user.open(`/w/${own}/${page}`);
    await user.sees("33% (2 of 6)");
  }
  await user.sees(/^6 entries, 5 customers/);
  await user.page.getByRole("cell", { name: "Cart open" }).waitFor();
  await expect.poll(() => user.page.getByLabel("Data source").textContent()).toBe("Stages of Abandoned cart");
});
