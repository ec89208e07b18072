// Steps and broadcasts have one name each, on every page.
import { afterEach, expect, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { button, field, fillField } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import { startSojournWithTracking } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { send, workspace } from "../support/world";

afterEach(releaseAllUsers);

/** As the builder writes it, except for the one title that the author typed. */
const series = `journey: series
entry: [{ on: crm.synced }]
stages:
  - { stage: wait_2, title: Wait 2, transitions: [{ to: email_2, after: 2d }] }
  - stage: email_2
    title: Email 2
    enter: [{ email: { to: "{{ customer.email }}", template: tips } }]
    transitions: [{ to: pause, when: 'customer.plan == "pro"' }]
  - { stage: pause, title: Cooling off, transitions: [{ to: finished, after: 7d }] }
  - { stage: finished, title: Finished, end: neutral }
`;

async function openShop() {
  const { api, ...server } = await startSojournWithTracking("--shards", "1");
  onTestFinished(server.stop);
  const actor = "Ada";
  await api.templates.putContactPolicy({ workspace, actor, text: "require_consent: none" });
  await api.templates.put({ workspace, actor, name: "tips", text: "Subject: Pro tips\n\nHello.\n" });
  await api.journeys.publish({ workspace, actor, text: series });
  await send(api, [{ who: "ann@example.com", type: "crm.synced", attributes: { plan: "free" } }], workspace);
  return User.create(await sharedBrowser(), server.page);
}

test("a step has its card's name in Move and in the timeline", { tags: ["slow"] }, async () => {
  const user = await openShop();
  const { page } = user;
  await user.open(`/w/${workspace}/journeys/series`);
  await user.sees("Cooling off");
  await saveScreenshot(user, "names-canvas");

  await user.open(`/w/${workspace}/customers#email=ann@example.com`);
  await button(page, "Move…").click();
  await page.getByLabel("Reason").fill("She asked us to stop");
  await page.getByRole("radio", { name: "Pro tips" }).check();
  await user.sees("This runs at once: Email “Pro tips”. Next step: “Wait until plan is pro”.");
  await saveScreenshot(user, "names-move");
  await page.getByRole("radio", { name: /^Finished/ }).check();
  await button(page, "Move to Finished").click();
  await user.sees(/Wait 2 days → Finished by .+: She asked us to stop/);
  expect(user.errors).toEqual([]);
});

test("broadcasts in any script never collide, and a repetition must be confirmed", { tags: ["slow"] }, async () => {
  const user = await openShop();
  const { page } = user;
  const review = async (subject: string) => {
    await user.open(`/w/${workspace}/new-broadcast#step=message&everyone=yes`);
    await button(page, "Write an email").click();
    await page.getByRole("textbox", { name: "Subject", exact: true }).fill(subject);
    await user.button("4. Review").click();
    expect(await field(page, "Title").inputValue()).toBe(subject);
  };
  const sendAs = async (title: string) => {
    await button(page, "Send to 1 customer").click();
    await page.getByRole("heading", { level: 1, name: title }).waitFor();
    await user.sees("1 of 1 done");
  };

  await review("Новости");
  await sendAs("Новости");
  await review("Скидки");
  await sendAs("Скидки");

  await review("Скидки");
  await user.sees("1 of 1 customer will be contacted");
  await page.getByLabel("Send it to them again").waitFor();
  expect(await button(page, "Send to 1 customer").isDisabled()).toBe(true);
  await saveScreenshot(user, "names-repeat");
  expect(await user.accessibilityViolations()).toEqual([]);
  await page.getByLabel("Send it to them again").check();
  await fillField(page, "Title", "Ещё раз");
  await sendAs("Ещё раз");

  await user.open(`/w/${workspace}/customers#email=ann@example.com`);
  await user.link("Broadcast “Ещё раз”").first().waitFor();
  await saveScreenshot(user, "names-customer");
  expect(await page.getByRole("main").innerText()).not.toMatch(/broadcast[:.-]\S/i);
  expect(user.errors).toEqual([]);
});
