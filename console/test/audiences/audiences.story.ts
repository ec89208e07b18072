// The three requests that marketers make first, built by mouse: inactive customers, a newsletter at local time, and birthdays.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterEach, expect, inject, test } from "vitest";
import { Audiences, AudienceState, BroadcastState } from "../../src/api/audiences/audiences";
import { SuppressionReason, Suppressions } from "../../src/api/generated/sojourn/v1/suppressions_pb";
import { parsePlainValue } from "../../src/document";
import {
  addCondition,
  blankCanvas,
  button,
  chooseOption,
  field,
  fillField,
  group,
  limitToLast,
} from "../support/canvas";
import { apiOf } from "../support/server";
import { releaseAllUsers, type User } from "../support/user";
import { runId, send, type Step, waiveConsent } from "../support/world";

const api = apiOf(inject("server"));
const audiences = createClient(Audiences, createGrpcWebTransport({ baseUrl: inject("server") }));
const suppressions = createClient(Suppressions, createGrpcWebTransport({ baseUrl: inject("server") }));

afterEach(releaseAllUsers);

const DAY = 86_400_000;
const address = (name: string) => `${name}@example.com`;
const person = (name: string, attributes: object, ago = 0): Step => ({
  who: address(name),
  type: "crm.synced",
  attributes,
  ago,
});

/** A time in UTC, or in a zone that is `hours` ahead of it: 2027-01-05T09:00:00. */
const wallTime = (at: number, hours = 0) => new Date(at + hours * 3_600_000).toISOString().slice(0, 19);

async function recipients(workspace: string) {
  const { messages } = await api.templates.listInbox({ workspace });
  return messages.map(({ email }) => email?.to.split("@")[0]).toSorted();
}

const putTemplate = (workspace: string, name: string, subject: string) =>
  api.templates.put({
    workspace,
    name,
    text: `Subject: ${subject}\n\nHello!\n\n[Unsubscribe](unsubscribe:)`,
    actor: "Ada",
  });

/** Checks a page's accessibility, and that it fits a phone. Saves screenshots if PICTURES names a directory. */
async function checkAccessibility(user: User, name: string) {
  const { page } = user;
  const picture = async (size: string) => {
    if (process.env.PICTURES)
      await page.screenshot({ path: join(process.env.PICTURES, `${name}-${size}.png`), fullPage: true });
  };
  await picture("wide");
  expect(await user.accessibilityViolations(), name).toEqual([]);
  await page.emulateMedia({ colorScheme: "light" });
  await page.setViewportSize({ width: 320, height: 640 });
  await picture("narrow");
  expect(await page.evaluate(() => document.documentElement.scrollWidth), name).toBeLessThanOrEqual(320);
  await page.setViewportSize({ width: 1440, height: 900 });
}

/** Adds a step that sends a template. */
async function addEmail({ panel, addBlock }: Awaited<ReturnType<typeof blankCanvas>>, template: string) {
  await addBlock("Email");
  await chooseOption(panel, "Template", template);
}

test("a journey emails current and future members of an audience of Pro customers inactive for 14 days", async () => {
  const workspace = `dormant-${runId}`;
  await putTemplate(workspace, "miss_you", "We miss you");
  // A journey that names the type makes the server record it, as an audience does from the moment it is saved.
  const text = "journey: logins\nentry: [{ on: app.login }]\nstages: [{ stage: seen, end: seen }]\n";
  await api.journeys.publish({ workspace, text, actor: "Ada" });
  const login = (name: string, ago: number): Step => ({ who: address(name), type: "app.login", ago });
  await send(
    api,
    [
      person("ann", { plan: "pro", name: "=Ann()" }, 60),
      person("bob", { plan: "pro" }, 60),
      person("active", { plan: "pro" }, 60),
      person("free", { plan: "free" }, 60),
      person("newcomer", { plan: "pro" }, 2),
      login("ann", 20),
      login("bob", 15),
      login("active", 30),
      login("active", 3),
      login("free", 20),
    ],
    workspace,
  );
  const canvas = await blankCanvas(workspace);
  const { user, page, panel } = canvas;
  // The builder hides the navigation once it has loaded.
  await user.open(`/w/${workspace}/settings/me`);
  await page.getByLabel("Developer mode").check();
  await user.link("Audiences").click();
  await user.link("Create an audience").click();
  await fillField(page, "Name", "Dormant Pro");
  await fillField(page, "Field", "plna");
  await fillField(page, "Value", "pro");
  await user.sees("Did you mean “customer.plan”?");
  await fillField(page, "Field", "plan");
  await user.sees("4 of 5 customers");
  await addCondition(page, "app.login");
  const second = group(page, "Condition 2");
  await limitToLast(second, 14);
  await chooseOption(second, "Operator", "did not happen");
  await page.getByText("More options").click();
  await fillField(page, "Journeys react after", "0");
  await user.sees("2 of 5 customers");
  await user.sees("Of the rest, 1 has a missing value or too little history.");
  await chooseOption(page, "New customers", "Include them immediately");
  await user.sees("3 of 5 customers");
  await chooseOption(page, "New customers", "Wait for the whole period");
  await chooseOption(page, "Time zone", "Asia/Tokyo");
  await button(page, "Save…").click();
  await button(page, "Save audience").click();

  await user.sees("2 members");
  await fillField(page, "Customer", address("newcomer"));
  await user.sees(/newcomer@example.com is not a member.*not enough history.*Joins on/);
  await checkAccessibility(user, "audience");
  await fillField(page, "Customer", address("ann"));
  await user.sees(/ann@example.com is a member.*came from saving the audience/);
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Export CSV").click()]);
  const lines = (await readFile(await download.path(), "utf8")).trim().split("\r\n");
  expect(lines.slice(1).toSorted()).toEqual([
    expect.stringMatching(/^ann@example.com,.*Not unsubscribed.*,'=Ann\(\),pro$/),
    expect.stringMatching(/^bob@example.com,/),
  ]);

  // An edit says whom it would remove. It is not saved.
  await user.link("Edit").click();
  await addCondition(page, "app.login");
  const third = group(page, "Condition 3");
  await chooseOption(third, "Operator", "number of times");
  await limitToLast(third, 18);
  await fillField(third, "Value", "1");
  await user.sees("Saving adds 0 members and removes 1.");
  await checkAccessibility(user, "audience-editor");
  await button(page, "YAML").click();
  await user.sees('count("app.login", "18d") >= 1');
  await user.sees("time_zone: Asia/Tokyo");

  await user.open(`/w/${workspace}/draw`);
  await fillField(panel, "Name", "Win back");
  await chooseOption(panel, "Trigger", "Joins an audience");
  await chooseOption(panel, "Audience", "Dormant Pro");
  await button(panel, "Add exit rule").click();
  await chooseOption(panel, "Trigger", "Leaves an audience");
  await chooseOption(panel, "Audience", "Dormant Pro");
  await addCondition(panel, "Is in an audience");
  await chooseOption(group(panel, "Condition 1"), "Audience", "Dormant Pro");
  await chooseOption(panel, "Operator", "Is not in audience");
  await addEmail(canvas, "Miss you");
  await user.sees("Leaves as soon as they leave Dormant Pro, if customer is not in Dormant Pro");
  await button(page, "Joins Dormant Pro, up to 100 a day").click();
  await checkAccessibility(user, "builder-audience");
  await canvas.publish();

  await user.open(`/w/${workspace}/audiences`);
  await user.link("Win back").waitFor();
  await checkAccessibility(user, "audiences");
  await user.link("Dormant Pro").click();
  await button(page, "Start a journey…").click();
  await chooseOption(page, "Journey", "Win back");
  await user.sees("2 of 2 members will enter");
  await checkAccessibility(user, "start-journey");
  expect(await recipients(workspace)).toEqual([]);
  await button(page, "Enrol 2 members").click();
  await user.sees("2 done");
  await send(api, [person("free", { plan: "pro" })], workspace);
  await expect.poll(() => recipients(workspace)).toEqual(["ann", "bob", "free"]);

  await user.open(`/w/${workspace}/customers#email=${address("free")}`);
  await user.sees("Joined the audience Dormant Pro");
  await page.getByRole("region", { name: "Audiences" }).getByText("Member", { exact: true }).waitFor();
  await user.open(`/w/${workspace}/executions#journey=logins`);
  await user.sees("5 records");
  await user.pick("Add a filter", "Dormant Pro");
  await user.sees("3 records");
  await user.open(`/w/${workspace}/paths#stages=logins`);
  await user.sees("5 entries, 4 customers");
  await user.pick("Add filter", "Dormant Pro");
  await user.sees("3 entries, 3 customers");
  expect(user.errors).toEqual([]);
});

test("a newsletter scheduled for Tuesday at 9:00 is sent at that local time in each time zone", async () => {
  const workspace = `newsletter-${runId}`;
  await waiveConsent(api, workspace);
  await putTemplate(workspace, "newsletter", "This week’s news");
  const reader = (name: string, zone: string) => person(name, { newsletter: true, time_zone: zone });
  await send(
    api,
    [
      reader("tokyo", "Asia/Tokyo"),
      reader("lima", "America/Lima"),
      reader("auckland", "Pacific/Auckland"),
      reader("gone", "Asia/Tokyo"),
      person("other", { newsletter: false, time_zone: "Asia/Tokyo" }),
      { who: address("gone"), type: "email.unsubscribed" },
    ],
    workspace,
  );
  await audiences.put({ workspace, text: "audience: readers\nwhen: customer.newsletter == true\n", actor: "Ada" });
  await expect
    .poll(async () => (await audiences.get({ workspace, name: "readers" })).audience?.state)
    .toBe(AudienceState.READY);
  const { user, page } = await blankCanvas(workspace);
  await user.open(`/w/${workspace}/journeys`);
  await user.link("Broadcasts").click();
  await user.link("Create a broadcast").click();
  await chooseOption(page, "Audience", "Readers (4 members)");
  await checkAccessibility(user, "step-audience");
  await button(page, "Next").click();
  await chooseOption(page, "Template", "Newsletter");
  await user.sees("This week’s news");
  await checkAccessibility(user, "step-message");
  await button(page, "Next").click();
  await page.getByLabel("At each customer’s local time").check();
  const tuesday = wallTime(Date.now() + (16 - new Date().getUTCDay()) * DAY).slice(0, 10);
  await fillField(page, "Date", tuesday);
  await fillField(page, "Time of day", "09:00");
  await user.sees(/^Tuesday.* at 09:00, in each customer’s time zone/);
  await checkAccessibility(user, "step-time");
  await button(page, "Next").click();
  await user.sees("3 of 4 members will be contacted");
  await user.sees("1 Unsubscribed");
  await page.getByText("More options").click();
  expect(await field(page, "Maximum audience size").inputValue()).toBe("14");
  await checkAccessibility(user, "step-review");
  await fillField(page, "Maximum audience size", "3");
  await user.sees("The audience already has 4 members.");
  expect(await button(page, "Schedule for 3 customers").isDisabled()).toBe(true);
  await fillField(page, "Maximum audience size", "5");
  await button(page, "Schedule for 3 customers").click();
  const control = async (verb: string) => {
    await button(page, `${verb}…`).click();
    await button(page, `${verb} broadcast`).click();
  };
  await page.getByRole("heading", { level: 1, name: "Newsletter" }).waitFor();
  await button(page, "Rename…").click();
  await fillField(page, "Title", "Новости недели");
  await button(page, "Rename broadcast").click();
  await page.getByRole("heading", { level: 1, name: "Новости недели" }).waitFor();
  await page.getByRole("region", { name: "Email" }).getByText("This week’s news").waitFor();
  await user.link("Templates").click();
  await user.link("Broadcast “Новости недели”").click();
  await control("Pause");
  await control("Resume");
  await button(page, "Pause…").waitFor();
  expect(await audiences.getBroadcast({ workspace, name: `newsletter-${tuesday}` })).toMatchObject({
    state: BroadcastState.SCHEDULED,
    content: { audience: "readers", template: "newsletter", at: `${tuesday}T09:00`, local: true, oncePerAddress: true },
    atMost: 5n,
  });
  await control("Cancel");
  await user.sees("Nothing was sent.");

  // The test cannot wait for Tuesday, so this one is due in a few seconds in Tokyo.
  const due = Date.now() + 20_000;
  await user.open(
    `/w/${workspace}/new-broadcast#step=review&audience=readers&template=newsletter&at=${wallTime(due, 9)}&local=yes`,
  );
  await user.sees("1 Their local time has passed");
  await button(page, "Schedule for 2 customers").click();
  await expect.poll(() => recipients(workspace)).toEqual(["tokyo"]);
  expect(Date.now()).toBeGreaterThan(due - 1_000);
  await user.sees("3 of 4 done");
  expect(await page.getByRole("region", { name: "Results" }).locator("dl").textContent()).toMatch(
    /^Sent1.*Waiting1 Skipped2 Failed0/,
  );
  await checkAccessibility(user, "broadcast");
  await control("Cancel");
  await user.sees("4 of 4 done");
  await user.link("Broadcasts").click();
  await page.getByRole("row").nth(2).waitFor();
  await checkAccessibility(user, "broadcasts");
  expect(await recipients(workspace)).toEqual(["tokyo"]);
  expect(user.errors).toEqual([]);
});

test("a broadcast shows each recipient's result, and an audience finds those who did not open it", async () => {
  const workspace = `broadcast-results-${runId}`;
  await waiveConsent(api, workspace);
  await putTemplate(workspace, "news", "Spring is here");
  const text = "journey: synced\nentry: [{ on: crm.synced }]\nstages: [{ stage: seen, end: seen }]\n";
  await api.journeys.publish({ workspace, text, actor: "Ada" });
  await send(api, [person("ann", { plan: "pro" }), person("bo", { plan: "pro" }), person("cy", {})], workspace);
  const blocked = { address: address("bo"), reason: SuppressionReason.MANUAL };
  await suppressions.add({ workspace, suppressions: [blocked], actor: "Ada" });
  await audiences.put({ workspace, text: "audience: pro\nwhen: customer.plan == 'pro'\n", actor: "Ada" });
  await expect
    .poll(async () => (await audiences.get({ workspace, name: "pro" })).audience?.state)
    .toBe(AudienceState.READY);
  const content = { audience: "pro", template: "news" };
  await audiences.sendBroadcast({ workspace, name: "spring", content, atMost: 2n, actor: "Ada" });
  await expect
    .poll(async () => (await audiences.getBroadcast({ workspace, name: "spring" })).state)
    .toBe(BroadcastState.SENT);

  const { user, page } = await blankCanvas(workspace);
  await user.open(`/w/${workspace}/broadcasts/spring`);
  const skipped = page.getByRole("row", { name: /bo@example.com.*Skipped.*suppression list/ });
  await skipped.waitFor();
  await user.sees(/Opened\s*Not tracked/);
  await checkAccessibility(user, "recipients");
  await chooseOption(page, "Result", "Sent");
  await skipped.waitFor({ state: "detached" });
  await user.link(address("ann")).click();
  await page.getByRole("row", { name: /Spring is here.*Broadcast “Spring”.*Sent/ }).waitFor();
  await checkAccessibility(user, "customer-messages");

  await user.link("Home").click();
  await page
    .getByRole("link", { name: /^3 entered/i })
    .first()
    .waitFor();
  expect(await page.getByRole("link", { name: /^5 entered/i }).count()).toBe(0);
  await user.sees(/Opened\s*Not tracked/);
  await user.sees(/Clicked\s*Not tracked/);

  await user.link("Audiences").click();
  await user.link("New audience").click();
  await fillField(page, "Name", "Not opened");
  for (const [number, verb] of [
    [1, "Was sent"],
    [2, "Did not open"],
  ] as const) {
    await addCondition(page, `${verb} an email`);
    await chooseOption(group(page, `Condition ${number}`), "Email", "Broadcast “Spring”");
  }
  // The broadcast was not tracked, so nobody is known to have ignored it.
  await user.sees("0 of 3 customers");
  await checkAccessibility(user, "email-conditions");
  expect(user.errors).toEqual([]);
});

test("a broadcast's recipient list ends at an exactly full page, and a recipient's record shows the email's subject", async () => {
  const workspace = `ten-${runId}`;
  await waiveConsent(api, workspace);
  await putTemplate(workspace, "news", "Spring is here");
  await audiences.put({ workspace, text: "audience: pro\nwhen: customer.plan == 'pro'\n", actor: "Ada" });
  await send(
    api,
    Array.from({ length: 10 }, (_, n) => person(`p${n}`, { plan: "pro", unsubscribed: n === 0 })),
    workspace,
  );
  await expect
    .poll(async () => (await audiences.get({ workspace, name: "pro" })).audience?.state)
    .toBe(AudienceState.READY);
  const content = { audience: "pro", template: "news" };
  await audiences.sendBroadcast({ workspace, name: "spring", content, atMost: 10n, actor: "Ada" });
  await expect
    .poll(async () => (await audiences.getBroadcast({ workspace, name: "spring" })).state)
    .toBe(BroadcastState.SENT);

  const { user, page } = await blankCanvas(workspace);
  await user.open(`/w/${workspace}/broadcasts/spring`);
  await user.link(address("p0")).waitFor();
  expect(await user.button("Next").count()).toBe(0);
  await checkAccessibility(user, "ten-recipients");
  await user.link(address("p0")).click();
  await page.getByRole("row", { name: /Broadcast “Spring”.*Skipped.*unsubscribed/ }).waitFor();
  await checkAccessibility(user, "left-out");
  const { executions } = await api.executions.list({ workspace, journey: "broadcast.spring" });
  await user.open(`/w/${workspace}/executions/${executions[0]?.id}`);
  await user.sees("Email “Spring is here” sent");
  await checkAccessibility(user, "recipient-record");
  expect(user.errors).toEqual([]);
});

test("a birthday journey emails customers on their birthday in their own time zone", { tags: ["slow"] }, async () => {
  const workspace = `birthday-${runId}`;
  await putTemplate(workspace, "birthday", "Happy birthday");
  const canvas = await blankCanvas(workspace);
  const { user, panel } = canvas;
  await fillField(panel, "Name", "Birthday");
  await chooseOption(panel, "Trigger", "On a date");
  await fillField(panel, "Date attribute", "birthday");
  await addEmail(canvas, "Birthday");
  await user.button("Every year on their birthday at 09:00, up to 100 a day").click();
  await checkAccessibility(user, "builder-date");
  // Without a time of day a date keeps its own, so the test need not wait until 9:00.
  await fillField(panel, "Time of day", "");
  await canvas.publish();
  expect(parsePlainValue((await api.journeys.get({ workspace, journey: "birthday" })).text)).toMatchObject({
    entry: [{ date: "customer.birthday", every: "year", zone: "customer.time_zone", per_day: 100 }],
  });

  const soon = Date.now() + 10_000;
  // 28 years earlier is a leap year if this one is.
  const birthDate = (at: number, hours: number) =>
    wallTime(at, hours).replace(/^\d+/, (year) => String(Number(year) - 28));
  await send(
    api,
    [
      person("lima", { birthday: birthDate(soon - 1_000, 9), time_zone: "America/Lima" }),
      person("tomorrow", { birthday: birthDate(soon + DAY, 0) }),
      person("yesterday", { birthday: birthDate(soon - DAY, 0) }),
      person("unknown", { plan: "pro" }),
      person("tokyo", { birthday: birthDate(soon, 9), time_zone: "Asia/Tokyo" }),
      person("utc", { birthday: birthDate(soon, 0) }),
    ],
    workspace,
  );
  await expect.poll(() => recipients(workspace)).toEqual(["tokyo", "utc"]);
  await user.open(`/w/${workspace}/customers#email=${address("tokyo")}`);
  await user.sees("Entry date reached");
  expect(await recipients(workspace)).toEqual(["tokyo", "utc"]);
  expect(user.errors).toEqual([]);
});

test(
  "audience condition rows adapt to attribute types, and a broadcast with an exclusion is rescheduled",
  { tags: ["slow"] },
  async () => {
    const workspace = `typed-${runId}`;
    await waiveConsent(api, workspace);
    await putTemplate(workspace, "news", "News");
    const today = Date.now();
    const day = (ahead: number) => wallTime(today + ahead * DAY).slice(0, 10);
    await send(
      api,
      [
        person("ann", { postcode: "10115", tags: ["vip", "b2b"], renews: day(-5) }),
        person("bob", { postcode: "20095", tags: ["ex-vip"], renews: `${day(-50)}T23:30:00Z` }),
        person("cy", { postcode: "01067", tags: [], renews: day(5) }),
        person("di", { postcode: "80331", tags: ["vip"], renews: day(50) }),
        person("eve", { plan: "free" }),
      ],
      workspace,
    );
    const { user, page } = await blankCanvas(workspace);
    await user.open(`/w/${workspace}/audiences`);
    await user.link("Create an audience").click();
    await fillField(page, "Name", "VIP");
    const members = async () =>
      (await page.getByRole("listitem").filter({ hasText: "@example" }).allInnerTexts())
        .map((text) => text.split("@")[0])
        .toSorted()
        .join(" ");
    for (const [name, operator, label, value, expected] of [
      ["postcode", "is not", "Value", "10115", "bob cy di eve"],
      ["renews", "is in the last", "Period", "30", "ann"],
      ["renews", "is more than … ago", "Period", "30", "bob"],
      ["renews", "is in the next", "Period", "30", "cy"],
      ["renews", "is more than … away", "Period", "30", "di"],
      ["renews", "is on", "Value", day(-50), "bob"],
      ["renews", "is on or after", "Value", day(5), "cy di"],
      ["renews", "is before", "Value", day(5), "ann bob"],
      ["tags", "has no items", "", "", "cy eve"],
      ["tags", "does not include", "Value", "VIP", "bob cy eve"],
      ["tags", "includes", "Value", "vip", "ann di"],
    ] as const) {
      await fillField(page, "Field", name);
      await chooseOption(page, "Operator", operator);
      if (label) await fillField(page, label, value);
      await expect.poll(members, { message: `${name} ${operator}` }).toBe(expected);
    }
    await button(page, "Add condition").click();
    await fillField(group(page, "Condition 2"), "Field", "renews");
    await fillField(page, "Period", "30");
    await expect.poll(members).toBe("ann");
    await page.getByText("More options").click();
    await checkAccessibility(user, "typed-rows");
    await button(page, "Save…").click();
    await button(page, "Save audience").click();
    await user.sees("tags includes vip and renews is in the last 30 days");

    await user.link("Broadcasts").click();
    await user.link("Create a broadcast").click();
    await chooseOption(page, "Audience", "Everyone");
    await chooseOption(page, "Exclude (optional)", "VIP");
    await checkAccessibility(user, "everyone");
    await button(page, "Next").click();
    await chooseOption(page, "Template", "News");
    await button(page, "Next").click();
    await page.getByLabel("At the same moment").check();
    await button(page, "Next").click();
    await user.sees("1 In an excluded audience");
    await button(page, "Schedule for 4 customers").click();
    await button(page, "Reschedule…").click();
    await fillField(page, "Date", "2099-01-05");
    await checkAccessibility(user, "reschedule");
    await button(page, "Reschedule broadcast").click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await user.sees("5 January 2099 at 09:00");
    await user.sees("at 10:00 (Europe/Amsterdam).");
    await checkAccessibility(user, "scheduled");
    await user.link("Broadcasts").first().click();
    await user.sees("2099, 10:00 (Europe/Amsterdam)");
    await checkAccessibility(user, "scheduled-list");
    await page.goBack();
    await button(page, "Reschedule…").click();
    await page.getByLabel("Immediately").check();
    await button(page, "Send now").click();
    await user.sees("5 of 5 done");
    expect(await recipients(workspace)).toEqual(["bob", "cy", "di", "eve"]);
  },
);
