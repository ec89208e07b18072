// A starter journey brings its templates and tests, and publishes on an empty server.
import { afterEach, expect, inject, test } from "vitest";
import { blankCanvas, button, fillField, field } from "../support/canvas";
import { apiOf } from "../support/server";
import { releaseAllUsers } from "../support/user";
import { runId } from "../support/world";

const api = apiOf(inject("server"));

afterEach(releaseAllUsers);

test.each(["Webinar", "Abandoned cart", "Customer onboarding", "Loan application", "Property sale"])(
  "the starter journey %s has no problems, passes its tests and can be published",
  async (title) => {
    const { user, page, publish } = await blankCanvas(`${title.toLowerCase().slice(0, 4)}-starter-${runId}`);
    await page
      .getByRole("region", { name: "Starter journeys" })
      .getByRole("button", { name: new RegExp(`^${title}`) })
      .click();
    await page.getByRole("heading", { level: 1, name: title }).waitFor();
    await button(page, "No problems").waitFor();
    await user.sees(/^\d+ tests? pass/);
    await publish();
    expect(user.errors).toEqual([]);
  },
);

test("a starter journey keeps the name that the user typed, and overwrites no existing template or journey", async () => {
  const workspace = `named-starter-${runId}`;
  const own = "Subject: Ours\n\nHello";
  await api.templates.put({ workspace, name: "cart_reminder", text: own, actor: "Ada" });
  const text = "journey: carts\nentry: [{ on: a }]\nstages: [{ stage: one, end: done }]\n";
  await api.journeys.publish({ workspace, text, actor: "Ada" });
  const { user, page, panel, publish } = await blankCanvas(workspace);
  await fillField(panel, "Name", "Carts");
  await user.button(/^Abandoned cart/).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button(/^Abandoned cart/));
  await user.sees(/^Started from Abandoned cart/);
  await page.getByRole("heading", { level: 1, name: "Carts" }).waitFor();
  expect(await field(panel, "ID").inputValue()).toBe("carts_2");
  await publish();
  expect((await api.templates.list({ workspace, name: "cart_reminder" })).templates[0]?.text).toBe(own);
  expect((await api.journeys.get({ workspace, journey: "carts" })).text).toBe(text);
});
