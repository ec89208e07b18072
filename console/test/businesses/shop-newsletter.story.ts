// A shop's newsletter: two subjects are tested, and the list is larger than the provider's daily quota.
import { expect, test } from "vitest";
import { button, chooseOption, fillField } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import type { User } from "../support/user";
import { send, waiveConsent } from "../support/world";
import { type Business, openBusiness, workspace } from "./support/business";
import { HOUR } from "./support/calendar";
import type { Email } from "./support/inbox";
import { expectPlainWords } from "./support/plain-words";
import { fern } from "./support/shop";

const readers = Array.from({ length: 60 }, (_, n) => `reader${n}@example.com`);
const DAILY_LIMIT = 45;
const plain = "Our spring news";
const tempting = "Ferns at half price: today & tomorrow";
const template = `Subject: ${plain}\n\n[Visit the shop](https://fern.test/ferns) or [unsubscribe](unsubscribe:).\n`;
const PATIENCE = { timeout: 60_000 };

async function checkPage(user: User, name: string) {
  await saveScreenshot(user, name);
  await expectPlainWords(user);
  expect(await user.accessibilityViolations(), name).toEqual([]);
}

async function setDailyLimit(user: User) {
  const { page } = user;
  await user.open(`/w/${workspace}/settings/sending`);
  await button(page, "Set a limit…").click();
  await fillField(page, "Emails a day", String(DAILY_LIMIT));
  const warmUp = page.getByLabel("Raise it gradually");
  await warmUp.check();
  expect(await button(page, "Save limit").isDisabled()).toBe(true);
  await fillField(page, "Highest limit", "1000");
  await checkPage(user, "newsletter-limit-dialog");
  await warmUp.uncheck();
  await button(page, "Save limit").click();
  await user.sees("45 a day");
  await saveScreenshot(user, "newsletter-limit");
}

async function sendWithTwoSubjects({ user, server }: Business) {
  const { page } = user;
  await user.open(`/w/${workspace}/broadcasts`);
  await user.link("Create a broadcast").click();
  await chooseOption(page, "Audience", "Everyone");
  await button(page, "Next").click();
  await chooseOption(page, "Template", "Spring");
  await button(page, "Next").click();

  await page.getByLabel("Test several subjects").check();
  await fillField(page, "Subject 1", plain);
  await fillField(page, "Subject 2", tempting);
  await page.getByLabel("Stop sending at a set time").check();
  await fillField(page, "Last day", "2099-01-05");
  await chooseOption(page, "Test on", "40% of the recipients");
  await user.sees("Opens and clicks are not tracked, so the test can’t find a winner.");
  await checkPage(user, "newsletter-test");
  await button(page, "Next").click();
  await user.sees("so the subject test cannot find a winner");
  expect(await user.button("Send to 60 customers").isDisabled()).toBe(true);

  await server.api.templates.putContactPolicy({ workspace, actor: "Kim", text: "tracking: everyone" });
  await page.reload();
  await user.sees("because of the daily limit of 45 emails");
  await user.sees("2099 at 23:59, in UTC");
  await checkPage(user, "newsletter-review");
  await user.button("Send to 60 customers").click();
}

async function click({ html }: Email) {
  const link = /href="([^"]*\/mail\/c\/[^"]*)"/.exec(html)?.[1] ?? "";
  expect((await fetch(link, { redirect: "manual" })).headers.get("location")).toBe("https://fern.test/ferns");
}

async function control(user: User, verb: "Pause" | "Resume") {
  await button(user.page, `${verb}…`).click();
  await button(user.page, `${verb} broadcast`).click();
  await user.sees(`Broadcast ${verb.toLowerCase()}d`);
}

const options = { tags: ["slow"], timeout: 300_000 };

test("a shop tests two subjects, and the rest get the winner within the daily limit", options, async () => {
  const shop = await openBusiness(fern);
  const { user, server, calendar, inbox } = shop;
  await server.api.templates.put({ workspace, actor: "Kim", name: "spring", text: template });
  const people = readers.map((who) => ({ who, type: "crm.synced", attributes: { name: "Reader" } }));
  await waiveConsent(server.api, workspace);
  await send(server.api, people, workspace);
  await setDailyLimit(user);
  await sendWithTwoSubjects(shop);

  await user.sees("The rest get the best subject");
  await control(user, "Pause");
  await control(user, "Resume");
  const tested = inbox();
  expect(new Set(tested.map(({ subject }) => subject))).toEqual(new Set([plain, tempting]));
  expect(tested.length).toBeLessThan(DAILY_LIMIT);

  for (const email of tested.filter(({ subject }) => subject === tempting).slice(0, 3)) await click(email);
  const [leaver = "", ...rest] = readers.filter((reader) => tested.every(({ to }) => to !== reader));
  await send(server.api, [{ who: leaver, type: "crm.synced", attributes: { unsubscribed: true } }], workspace);
  await user.sees("Subject 2 has the highest click rate, but the difference could be chance.");
  await checkPage(user, "newsletter-testing");
  await button(user.page, "Pick subject 1…").click();
  await user.sees(`the remaining recipients get “${plain}”`);
  await checkPage(user, "newsletter-pick");
  await user.page.keyboard.press("Escape");
  expect(inbox()).toHaveLength(tested.length);

  calendar.jumpBy(4.1 * HOUR);
  await user.sees("Subject 2 was picked for the rest automatically");
  await user.sees("The daily limit for broadcasts has been reached.");
  await expect.poll(() => inbox().length, PATIENCE).toBe(DAILY_LIMIT);
  await checkPage(user, "newsletter-waiting");

  calendar.jumpBy(24.1 * HOUR);
  await user.button("Resend to non-openers…").waitFor(PATIENCE);
  const later = inbox().slice(tested.length);
  expect(later.map(({ to }) => to).toSorted()).toEqual(rest.toSorted());
  expect(new Set(later.map(({ subject }) => subject))).toEqual(new Set([tempting]));
  expect(user.errors).toEqual([]);
});
