// A person's accounts and an account's members, and the steps that write to them.
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { addBlock, button, chooseOption, field, fillField, openAdvanced, stepButton } from "../support/canvas";
import { checkAppearance, expectTexts, saveScreenshot } from "../support/screens";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId } from "../support/world";

const api = apiOf(inject("server"));

afterEach(releaseAllUsers);

/** Adds people to the account acme. The first two are its administrators. */
async function addMembers(workspace: string, from: number, to: number) {
  const signals = Array.from({ length: to - from }, (_, index) => from + index).map((number) => ({
    id: `joined-${number}`,
    source: "app",
    type: "team.joined",
    identifiers: [{ name: "email", value: `person${number}@example.com` }],
    memberOf: [{ accountId: "acme", role: number < 2 ? "admin" : "editor" }],
  }));
  const { results } = await api.signals.sendBatch({ workspace, signals });
  expect(results.filter(({ result }) => result.case !== "receipt")).toEqual([]);
}

async function waitForMembers(workspace: string, count: number) {
  const account = { name: "account_id", value: "acme" };
  const listed = () => api.customers.listMembers({ workspace, account, pageSize: 1 }).catch(() => undefined);
  await expect.poll(async () => (await listed())?.total, { timeout: 60_000 }).toBe(count);
}

test(
  "an account's page lists its members by page and role, and a member's page their accounts",
  { tags: ["slow"] },
  async () => {
    const workspace = `members-${runId}`;
    await addMembers(workspace, 0, 12);
    await waitForMembers(workspace, 12);
    const user = await User.create(await sharedBrowser(), inject("console"));
    const { page } = user;
    await user.open(`/w/${workspace}/customers#account_id=acme`);

    const members = page.getByRole("table", { name: "Members" }).getByRole("link");
    await user.sees("12 members, page 1");
    const firstPage = await members.allInnerTexts();
    await checkAppearance(user, "account-members");
    await button(page, "Next").click();
    await expect.poll(() => members.count()).toBe(2);
    expect(new Set([...firstPage, ...(await members.allInnerTexts())]).size).toBe(12);

    await field(page, "Filter by role").fill("Admin");
    await expect
      .poll(async () => (await members.allInnerTexts()).toSorted())
      .toEqual(["person0@example.com", "person1@example.com"]);

    await user.link("person0@example.com").click();
    await expectTexts(page.getByRole("list", { name: "Accounts" }).getByRole("listitem"), ["acme admin 12 members"]);
    await user.sees("Member of the account acme, as admin");
    expect(await page.getByRole("region", { name: "Timeline" }).getByRole("listitem").count()).toBe(1);
    await saveScreenshot(user, "person-accounts");
    expect(user.errors).toEqual([]);
  },
);

test(
  "a full account and the person whom it cannot list both say so",
  { tags: ["slow"], timeout: 180_000 },
  async () => {
    const workspace = `full-account-${runId}`;
    for (let from = 0; from < 1_000; from += 250) await addMembers(workspace, from, from + 250);
    await waitForMembers(workspace, 1_000);
    await addMembers(workspace, 1_000, 1_001);

    const user = await User.create(await sharedBrowser(), inject("console"));
    await user.open(`/w/${workspace}/customers#email=person1000@example.com`);
    await user.sees("Account full");
    await checkAppearance(user, "person-account-full");
    await user.link(/^acme$/).click();
    await user.sees("This account is full. 1 other person has joined it.");
    await checkAppearance(user, "account-full");
  },
);

const trial = `journey: trial
entry: [{ on: trial.started }]
stages:
  - stage: ending
    enter: [{ email: { to: "{{ customer.email }}", template: reminder, bcc: books@example.com, required: true } }]
    end: neutral
`;

test("the builder addresses an email and a signal to an account's members", { tags: ["slow"] }, async () => {
  const workspace = `member-steps-${runId}`;
  const text = "Subject: Your trial ends\n\nChoose a plan.";
  await api.templates.put({ workspace, name: "reminder", text, actor: "Ada" });
  await publish(api, trial, "Ada", workspace);
  const user = await User.create(await sharedBrowser(), inject("console"));
  const { page } = user;
  const panel = page.getByRole("region", { name: "Side panel" });
  await user.open(`/w/${workspace}/journeys/trial/edit`);

  await stepButton(page, "Email Your trial ends").click();
  await openAdvanced(page);
  await chooseOption(panel, "Recipient", "The account’s members with a role");
  await field(panel, "Roles").fill("owner");
  await page.keyboard.press("Enter");
  await stepButton(page, "Email to members with the role admin or owner Your trial ends").waitFor();
  await panel.frameLocator("iframe").getByText("Choose a plan.").waitFor();
  await saveScreenshot(user, "builder-members-email");

  await addBlock(page, "Send signal");
  await fillField(panel, "Signal", "team.trial.ending");
  await chooseOption(panel, "Recipient", "All of the account’s members");
  await stepButton(page, "Signal to all members team.trial.ending").waitFor();
  await saveScreenshot(user, "builder-members-signal");
  expect(await user.accessibilityViolations()).toEqual([]);

  await button(page, "Test").click();
  await button(page, "Add a member with the role owner").click();
  await page.getByRole("button", { name: /^Send .*trial.started/ }).click();
  await user.sees("member1@example.com joins test-1 as owner");
  await user.sees(/Send email.*\(members with the role admin or owner\)$/);
  await user.sees("Send email “Your trial ends” (member1@example.com)");
  expect(await page.getByRole("region", { name: "Test", exact: true }).innerText()).not.toMatch(
    /set to|accepted|No entry/,
  );
  await saveScreenshot(user, "builder-members-test");

  await button(page, "Publish…").click();
  await button(page.getByRole("dialog"), "Publish").click();
  await user.sees("Version 2 is live");

  // Acme has two administrators, and Globex has nobody.
  await addMembers(workspace, 0, 3);
  await waitForMembers(workspace, 3);
  const signals = ["acme", "globex"].map((value) => ({
    id: value,
    source: "app",
    type: "trial.started",
    identifiers: [{ name: "account_id", value }],
  }));
  await api.signals.sendBatch({ workspace, signals });
  await user.open(`/w/${workspace}/journeys/trial`);
  for (const figure of ["2 sent", "1 had no member with the role", "1 had no members"]) await user.sees(figure);
  await saveScreenshot(user, "members-results");
  expect(user.errors).toEqual([]);
});
