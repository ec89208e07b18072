// A broadcast with its own email, from its draft to the follow-up on one link.
import { afterEach, expect, onTestFinished, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { addCondition, button, chooseOption, field, fillField, group } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import { startSojournWithTracking } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { send, waiveConsent } from "../support/world";

afterEach(releaseAllUsers);

const workspace = "default";
const shopTemplate = `Layout: @brand
Subject: From our shop

<mjml><mj-body><mj-section><mj-column>
<mj-button href="https://shop.test/hats">Hats</mj-button>
<mj-button href="https://shop.test/coats">Coats</mj-button>
</mj-column></mj-section></mj-body></mjml>`;

async function checkAccessibility(user: User, name: string) {
  await user.page.emulateMedia({ colorScheme: "light" });
  await saveScreenshot(user, name);
  expect(await user.accessibilityViolations(), name).toEqual([]);
}

const subjectField = ({ page }: User) => page.getByRole("textbox", { name: "Subject", exact: true });

async function writeDraft(user: User) {
  const { page } = user;
  await user.link("Create a broadcast").click();
  await chooseOption(page, "Audience", "Everyone");
  await button(page, "Next").click();
  await chooseOption(page, "Template", "Shop");
  await page.getByLabel("Add UTM tags").check();
  await checkAccessibility(user, "broadcast-template");
  await button(page, "Edit for this broadcast only").click();
  await subjectField(user).fill("Sale");
  await button(page, "Save as draft…").click();
  await button(page, "Save draft").click();

  await page.getByRole("heading", { level: 1, name: "Sale" }).waitFor();
  await subjectField(user).fill("Winter sale");
  await user.sees("Unsaved changes");
  await button(page, "Save draft").click();
  await page.getByText("Saved", { exact: true }).waitFor();
  await checkAccessibility(user, "broadcast-draft");
}

async function sendNow(user: User, recipients: string) {
  await user.button("4. Review").click();
  await user.sees(`${recipients} will be contacted`);
  await checkAccessibility(user, "broadcast-review");
  await user.button(`Send to ${recipients}`).click();
  await user.button("Resend to non-openers…").waitFor();
}

const followUpJourney = `journey: follow
entry: [{ on: shop.joined }]
stages:
  - stage: sent
    enter: [{ email: { to: "{{ customer.email }}", template: shop } }]
    transitions: [{ to: keen, on: email.clicked, where: 'signal.data.journey == "follow"' }]
  - { stage: keen, end: converted }
`;

async function scheduleAndCorrect(user: User) {
  const { page } = user;
  await user.open(`/w/${workspace}/new-broadcast#step=message&everyone=yes&at=2099-01-05T09:00`);
  await button(page, "Write an email").click();
  await subjectField(user).fill("Sprnig");
  await user.button("4. Review").click();
  await user.button("Schedule for 2 customers").click();
  await button(page, "Edit email").click();
  await subjectField(user).fill("Spring");
  await checkAccessibility(user, "broadcast-edit");
  await button(page, "Save email").click();
  await page.getByRole("region", { name: "Email" }).getByText("Spring", { exact: true }).waitFor();
}

const options = { tags: ["slow"], timeout: 240_000 };

test(
  "a draft broadcast is sent, resent with a new subject, duplicated, and followed up based on link clicks",
  options,
  async () => {
    const { api, ...server } = await startSojournWithTracking("--shards", "1");
    onTestFinished(server.stop);
    await api.templates.put({ workspace, actor: "Ada", name: "shop", text: shopTemplate });
    const people = ["ann", "bo"].map((name) => ({
      who: `${name}@example.com`,
      type: "crm.synced",
      attributes: { name },
    }));
    await waiveConsent(api, workspace);
    await send(api, people, workspace);
    const inbox = async (to: string) => (await api.templates.listInbox({ workspace, to })).messages;

    const user = await User.create(await sharedBrowser(), server.page, { width: 1440, height: 1100 });
    const { page } = user;
    await user.open(`/w/${workspace}/broadcasts`);
    await writeDraft(user);
    await user.open(`/w/${workspace}/broadcasts`);
    await user.link("Sale").click();
    await sendNow(user, "2 customers");

    const { message } = await api.templates.getInboxMessage({ workspace, id: (await inbox("ann"))[0]?.id });
    const link = /href="([^"]*\/mail\/c\/[^"]*)"/.exec(message?.email?.html ?? "")?.[1] ?? "";
    expect((await fetch(link, { redirect: "manual" })).headers.get("location")).toBe(
      "https://shop.test/hats?utm_source=sojourn&utm_medium=email&utm_campaign=sale",
    );
    await page.getByRole("row", { name: /^Hats https:\/\/shop.test\/hats 1 \(50/ }).waitFor();
    await user.sees("As sent");
    await checkAccessibility(user, "broadcast-links");

    await button(page, "Resend to non-openers…").click();
    await subjectField(user).fill("Last chance");
    await sendNow(user, "1 customer");
    expect((await inbox("bo")).map(({ email }) => email?.subject)).toEqual(["Last chance", "Winter sale"]);

    await user.open(`/w/${workspace}/broadcasts/sale`);
    await button(page, "Duplicate…").click();
    await button(page, "Save draft").click();
    expect(await subjectField(user).textContent()).toBe("Winter sale");
    await user.link("Broadcasts").first().click();
    await user.link("Copy of Sale").waitFor();
    await checkAccessibility(user, "broadcast-list");

    await user.link("Audiences").click();
    await user.link("New audience").click();
    await fillField(page, "Name", "Likes hats");
    await addCondition(page, "Clicked an email");
    await chooseOption(page, "Email", "Broadcast “Sale”");
    await chooseOption(page, "Link", "Coats (https://shop.test/coats)");
    await user.sees("0 of 2 customers");
    await chooseOption(page, "Link", "Hats (https://shop.test/hats)");
    await user.sees("1 of 2 customers");
    await checkAccessibility(user, "broadcast-link-condition");

    await scheduleAndCorrect(user);
    await api.journeys.publish({ workspace, text: followUpJourney, actor: "Ada" });
    await user.open(`/w/${workspace}/journeys/follow/edit#at=sent/1&view=stages`);
    await chooseOption(page, "Link", "Coats (https://shop.test/coats)");
    await expect.poll(() => field(group(page, "Condition 2"), "Value").inputValue()).toBe("https://shop.test/coats");
    await checkAccessibility(user, "journey-link");
    expect(user.errors).toEqual([]);
  },
);
