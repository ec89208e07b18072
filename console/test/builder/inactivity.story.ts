// Waiting for inactivity, and waits in the customer's time zone, built with the forms alone.
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterEach, expect, inject, test } from "vitest";
import { parsePlainValue } from "../../src/document";
import { blankCanvas, chooseOption, chooseRareOption, field, fillField } from "../support/canvas";
import { apiOf } from "../support/server";
import { releaseAllUsers } from "../support/user";
import { runId, send } from "../support/world";

const api = apiOf(inject("server"));

afterEach(releaseAllUsers);

/** Saves a screenshot if PICTURES names a directory. */
async function saveScreenshot(page: Page, name: string) {
  if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, `${name}.png`) });
}

test("an inactivity timer moves a customer who stops logging in, and their timeline shows the reason", async () => {
  const workspace = `idle-${runId}`;
  const { user, page, panel, card, publish, addStage, addTransition } = await blankCanvas(workspace, { stages: true });
  await fillField(panel, "Signal", "web.signup");
  await addStage();
  await addTransition("No activity for…");
  await fillField(panel, "Activity", "app.login");
  await fillField(panel, "Inactive for", "14");
  await chooseOption(panel, "Next stage", "New end stage: lost");
  await card("new_stage").getByText("No app.login for 14 days").click();
  await saveScreenshot(page, "idle-form");
  expect(await user.accessibilityViolations()).toEqual([]);
  await fillField(panel, "Inactive for", "5");
  await chooseOption(panel, "Inactive for: unit", "seconds");
  await publish();

  const who = "ann@example.com";
  for (const type of ["web.signup", "app.login"]) await send(api, [{ who, type }], workspace);
  await user.open(`/w/${workspace}/customers#email=${who}`);
  await user.page.getByLabel("Technical detail").check();
  await user.sees(/inactivity timer restarted/i);
  await user.sees("New stage → Lost; journey ended");
  await user.sees("No app.login for 5 seconds");
  await saveScreenshot(page, "idle-timeline");
  expect(user.errors).toEqual([]);
});

test("delays and dates use the customer's time zone and chosen weekdays", { tags: ["slow"] }, async () => {
  const workspace = `local-${runId}`;
  const { user, page, panel, card, select, publish, addStage, addTransition } = await blankCanvas(workspace, {
    stages: true,
  });
  const inCustomersZone = () => field(panel, "Use the customer’s time zone").check();
  await fillField(panel, "Signal", "web.signup");
  await addStage();
  await addTransition("Time delay");
  await chooseOption(panel, "Wait: type", "Day of the week");
  await field(panel, "Thu").check();
  await inCustomersZone();
  await chooseOption(panel, "Next stage", "New end stage: converted");
  await card("new_stage").getByText("On Mon or Thu at 09:00 local time").click();
  await saveScreenshot(page, "weekday-form");

  await select("new_stage");
  await addTransition("Time delay");
  await chooseRareOption(panel, "Wait: type", "Calendar period");
  await fillField(panel, "Period", "3");
  await field(panel, "Fri").check();
  await saveScreenshot(page, "calendar-form");
  await chooseOption(panel, "Next stage", "New end stage: lost");

  await select("new_stage");
  await addTransition("Wait until date");
  await fillField(panel, "Date and time", "2040-12-24T09:00");
  await field(panel, "Tue").check();
  await inCustomersZone();
  await saveScreenshot(page, "date-form");
  expect(await user.accessibilityViolations()).toEqual([]);
  await chooseOption(panel, "Next stage", "Lost");

  const zone = "customer.time_zone";
  const transitions = [
    { after: { weekdays: ["mon", "thu"], at: "09:00", zone } },
    { after: { days: 3, weekdays: ["fri"] } },
    { at: "2040-12-24T09:00", weekdays: ["tue"], zone },
  ];
  await expect
    .poll(async () =>
      parsePlainValue((await api.journeys.getDraft({ workspace, journey: "new_journey" })).draft?.text ?? ""),
    )
    .toMatchObject({ stages: [{ transitions }, {}, {}] });
  await publish();
  expect(user.errors).toEqual([]);
});
