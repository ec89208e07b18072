// A goal is chosen in the builder, and the journey's page shows whether it was reached.
import { afterEach, expect, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { button, chooseOption, fillField, stepsCanvas } from "../support/canvas";
import { pickValue } from "../support/picker";
import { expectFitsPhone, expectTexts, saveScreenshot } from "../support/screens";
import { type Api, startSojournWithPublicUrl } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, send } from "../support/world";

afterEach(releaseAllUsers);

const workspace = "default";

/** Sends one email, as soon as the customer leaves the site, and then ends. */
const reminder = `
journey: reminder
title: Checkout reminder
entry: [{ on: checkout.started }]
stages:
  - stage: open
    transitions: [{ to: reminded, on: site.left }]
  - stage: reminded
    enter: [{ email: { to: "{{ customer.email }}", subject: Still thinking?, text: Your basket is waiting. } }]
    end: neutral
`;

const signalsFrom = (type: string, ...names: string[]) => names.map((name) => ({ who: `${name}@example.com`, type }));
const order = (name: string, total: string, currency: string) => ({
  who: `${name}@example.com`,
  type: "order.placed",
  data: { total, currency },
});

/** Of five customers, Ann orders without a reminder, Bo and Cy order after it, and two never do. */
async function runCheckouts(api: Api) {
  await send(api, signalsFrom("checkout.started", "ann", "bo", "cy", "di", "ed"));
  await send(api, [order("ann", "99.00", "EUR"), ...signalsFrom("site.left", "bo", "cy", "di")]);
  const countSent = async () => (await api.journeys.report({ workspace, journey: "reminder" })).messages[0]?.sent;
  await expect.poll(countSent).toBe(3n);
  await send(api, [order("bo", "40.50", "EUR"), order("cy", "25.00", "GBP")]);
}

test("a goal that is added later counts orders after the last email, with their revenue by currency", async () => {
  const { api, ...server } = await startSojournWithPublicUrl("--shards", "1");
  onTestFinished(server.stop);
  await publish(api, reminder, "Ada");
  await runCheckouts(api);

  const user = await User.create(await sharedBrowser(), server.page);
  const { page } = user;
  await user.open(`/w/${workspace}/journeys/reminder`);
  await user.sees("5 entered");
  expect(await page.getByRole("group", { name: "Results" }).textContent()).not.toContain("%");

  await user.link("Edit").click();
  await button(page, "Journey settings").click();
  const question = page.getByRole("group", { name: "Goal", exact: true });
  await chooseOption(question, "What counts as success?", "The customer does something, like ordering");
  await fillField(question, "Goal signal", "order.placed");
  await pickValue(question.getByRole("combobox", { name: "Revenue" }), "signal.data.total");
  await saveScreenshot(user, "goal-question");
  await button(page, "Publish…").click();
  await page
    .getByRole("dialog")
    .getByRole("button", { name: /^Publish/ })
    .click();
  await user.sees("Version 2 is live");

  await user.open(`/w/${workspace}/journeys/reminder`);
  await user.sees(/^40% .* within 7 days \(2 of 5\)$/);
  await stepsCanvas(page).getByText("€40.50 and £25.00").waitFor();
  const lists: [RegExp, RegExp[]][] = [
    [/^40% /, [/^cy@.*Still thinking\?£25.00$/, /^bo@.*Still thinking\?€40.50$/]],
    [/^£25.00 revenue/, [/^cy@.*£25.00$/]],
    [/^€40.50 and £25.00 after sending only/, [/^cy@.*£25.00$/, /^bo@.*€40.50$/]],
  ];
  for (const [name, expected] of lists) {
    await page.getByRole("button", { name }).click();
    const rows = async () =>
      (await page.getByRole("dialog").locator("tbody tr").allTextContents())
        .map((row) => row.trim())
        .toSorted()
        .toReversed();
    await expect.poll(rows).toEqual(expected.map((row) => expect.stringMatching(row)));
    await saveScreenshot(user, "goal-conversions");
    await button(page, "Done").click();
  }

  const goal = page.getByRole("region", { name: "Goal" });
  await goal.getByText("order.placed within 7 days of the entry.").waitFor();
  await page.getByRole("group", { name: "Results" }).getByText("(2 of 5)").waitFor();
  await goal
    .getByText("1 entry reached it before any message, which the rate does not count. 2 entries may yet reach it.")
    .waitFor();
  const revenue = page.getByRole("region", { name: "Revenue" });
  await expectTexts(revenue.getByRole("definition"), [
    "€40.50 from 1 order, after refunds",
    "£25.00 from 1 order, after refunds",
  ]);
  await revenue.getByRole("row", { name: /Still thinking\? Reminded 3 2 €40.50 and £25.00/ }).waitFor();
  await saveScreenshot(user, "goal-results");
  expect(await user.accessibilityViolations()).toEqual([]);
  await expectFitsPhone(user, "goal-results");

  await user.navigateTo("Journeys");
  await user.sees("40% (2 of 5 reached the goal)");
  expect(user.errors).toEqual([]);
});
