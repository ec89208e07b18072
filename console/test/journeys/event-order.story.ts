// Signals that arrive out of order: testing a journey on them, and reading the result.
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { button, fillField } from "../support/canvas";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId, send } from "../support/world";

const api = apiOf(inject("server"));

afterEach(releaseAllUsers);

const order = `journey: order
entry: [{ on: order.placed }]
stages:
  - { stage: placed, transitions: [{ to: paid, on: order.paid }] }
  - stage: paid
    enter: [{ email: { to: "{{ customer.email }}", subject: Packing, only_in_stage: true, text: "Unsubscribe (unsubscribe:)" } }]
    transitions: [{ to: shipped, on: order.shipped }]
  - { stage: shipped, end: converted }
`;

const tests = `tests:
  - test: swapped
    customer: { email: ada@example.com }
    steps: [{ signal: order.placed }, { after: 1h, signal: order.shipped }, { signal: order.paid }]
`;

test("a journey catches up in its test and for a customer, whose timeline marks the early and the late signal", async () => {
  const workspace = `swapped-${runId}`;
  const sendSwapped = async (who: string) => {
    for (const [type, ago] of [
      ["order.placed", 0.03],
      ["order.shipped", 0.01],
      ["order.paid", 0.02],
    ] as const)
      await send(api, [{ who, type, ago }], workspace);
  };
  await publish(api, order, "Ada", workspace, tests);

  const user = await User.create(await sharedBrowser(), inject("console"), { width: 1440, height: 1000 });
  const { page } = user;
  await user.open(`/w/${workspace}/journeys/order/edit`);

  await button(page, "Test").click();
  await button(page, "Edit data").nth(2).click();
  await fillField(page, "Happened earlier by", "10");
  await user.sees("Caught up on “order.shipped”, which arrived early: Paid → Shipped");
  await user.sees(/“Packing” .* is skipped \(withdrawn: the customer has left the stage/);

  await sendSwapped("bo@example.com");
  await user.open(`/w/${workspace}/customers#email=bo@example.com`);
  await user.sees(/^order\.shipped\s+Arrived early/);
  await user.sees(/^order\.paid\s+Arrived late/);
  expect(await user.accessibilityViolations()).toEqual([]);
  expect(user.errors).toEqual([]);
});
