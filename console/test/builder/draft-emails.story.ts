// A journey's emails belong to its draft: they are published with it, and restored by a rollback.
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "../support/browser";
import { button, field, fillField, stepButton } from "../support/canvas";
import { saveScreenshot } from "../support/screens";
import { apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { runId, send } from "../support/world";

const api = apiOf(inject("server"));

afterEach(releaseAllUsers);

const journeyText = (name: string, title: string) => `journey: ${name}
title: ${title}
entry: [{ on: ${name}.joined }]
stages:
  - stage: waiting
    transitions: [{ to: offered, on: shop.looked }]
  - { stage: offered, enter: [{ email: { to: "{{ customer.email }}", template: offer } }], end: neutral }
`;

async function openOffer(name: string) {
  const workspace = `${name}-${runId}`;
  const text = "Subject: 10% off\n\nUse FERN10.\n\n[Unsubscribe](unsubscribe:)";
  await api.templates.put({ workspace, name: "offer", text, actor: "Ada" });
  await api.journeys.publish({ workspace, text: journeyText("trial", "Trial"), actor: "Ada" });

  const user = await User.create(await sharedBrowser(), inject("console"));
  const { page } = user;
  const openEmailStep = async (subject: string) => {
    await user.open(`/w/${workspace}/journeys/trial/edit`);
    await stepButton(page, `Email ${subject}`).click();
  };
  const signal = (who: string, type: string) => send(api, [{ who: `${who}@example.com`, type }], workspace);
  const expectOffer = async (who: string, subject: string) => {
    await signal(who, "trial.joined");
    await signal(who, "shop.looked");
    const inbox = async () => (await api.templates.listInbox({ workspace, to: `${who}@` })).messages;
    await expect.poll(async () => (await inbox()).map(({ email }) => email?.subject)).toEqual([subject]);
  };
  const panel = page.getByRole("region", { name: "Side panel" });
  return { workspace, user, page, panel, dialog: page.getByRole("dialog"), openEmailStep, signal, expectOffer };
}

async function checkScreen(user: User, name: string) {
  await saveScreenshot(user, name);
  expect(await user.accessibilityViolations(), name).toEqual([]);
}

test("a draft that is opened with a syntax error keeps its edited emails", { tags: ["slow"] }, async () => {
  const { workspace, user } = await openOffer("unreadable");
  const edited = { emails: [{ template: "offer", text: "Subject: 90% off\n\nHello", baseRevision: 1n }] };
  const text = `${journeyText("trial", "Trial")}oops: [`;
  await api.journeys.putDraft({ workspace, journey: "trial", text, edited, baseVersion: 1, actor: "Ada" });

  await user.open(`/w/${workspace}/journeys/trial/edit`);
  await button(user.page, "Publish…").waitFor();
  // Longer than the delay of autosave.
  await user.page.waitForTimeout(3000);
  const { draft } = await api.journeys.getDraft({ workspace, journey: "trial" });
  expect(draft?.edited?.emails.map(({ template }) => template)).toEqual(["offer"]);
});

test(
  "a typed subject is published with its draft, and a rollback restores the old one",
  { tags: ["slow"] },
  async () => {
    const { workspace, user, page, panel, dialog, openEmailStep, signal, expectOffer } = await openOffer("rollback");
    await signal("stays", "trial.joined");
    await openEmailStep("10% off");
    await field(panel, "Subject").fill("90% off");
    await page.locator("[data-step]").nth(1).click();
    await stepButton(page, "Email 90% off").waitFor();

    await button(page, "Undo (Ctrl Z)").click();
    await stepButton(page, "Email 10% off").waitFor();
    await button(page, "Redo (Ctrl Shift Z)").click();
    await page.getByText(/^Draft saved at/).waitFor();
    await expectOffer("early", "10% off");

    await page.reload();
    await button(page, "Publish…").click();
    await dialog.getByText("The subject “10% off” becomes “90% off”.").waitFor();
    await dialog.getByText("on their current version, with its emails").waitFor();
    await checkScreen(user, "publish-email");
    await button(dialog, "Publish version 2").click();
    await user.sees("Version 2 is live");
    await user.sees("No changes");
    await expectOffer("new", "90% off");
    await expectOffer("stays", "10% off");

    await signal("returns", "trial.joined");
    await user.open(`/w/${workspace}/journeys/trial`);
    await button(page, "Roll back to version 1…").click();
    await dialog.getByText("The subject “90% off” becomes “10% off”.").waitFor();
    await checkScreen(user, "rollback-email");
    await button(dialog, "Roll back").click();
    const activeByVersion = async () =>
      (await api.journeys.get({ workspace, journey: "trial" })).journey?.versions.map(({ active }) => active);
    await expect.poll(activeByVersion).toEqual([1n, 0n]);
    await expectOffer("returns", "10% off");
    await expectOffer("late", "10% off");
    expect(user.errors).toEqual([]);
  },
);

test(
  "Publish names shared and unsaved emails, and the template's page corrects every version",
  { tags: ["slow"] },
  async () => {
    const { workspace, user, page, panel, dialog, openEmailStep, signal, expectOffer } = await openOffer("shared");
    await api.journeys.publish({ workspace, text: journeyText("renewal", "Renewal"), actor: "Ada" });
    await signal("stays", "trial.joined");
    await openEmailStep("10% off");
    await panel.getByText("This email is shared with Renewal.").waitFor();
    await checkScreen(user, "shared-email");

    await button(panel, "Edit email…").click();
    await dialog.getByText("when you publish the draft, also in Renewal").waitFor();
    await field(dialog, "Subject").fill("{% if %}");
    await button(page, "Save email").click();
    await dialog.locator("[aria-invalid=true]").waitFor();
    await field(dialog, "Subject").fill("20% off");
    await checkScreen(user, "draft-email-editor");
    await button(page, "Save email").click();
    await stepButton(page, "Email 20% off").waitFor();
    expect((await api.templates.list({ workspace, name: "offer" })).templates[0]?.subject).toBe("10% off");

    await fillField(panel, "Subject", "");
    await page.locator("[data-step]").nth(1).click();
    await user.sees("Your last change was not saved. Enter a subject.");

    await stepButton(page, "Email 20% off").click();
    await button(panel, "Edit email…").click();
    await field(dialog, "Subject").fill("Half done");
    page.once("dialog", (prompt) => void prompt.accept());
    await page.reload();
    await button(page, "Publish…").click();
    await dialog.getByText("The email “Half done” has unsaved changes").waitFor();
    await dialog.getByText("This email is shared with Renewal, and changes there at once.").waitFor();
    await checkScreen(user, "publish-shared-email");
    await button(dialog, "Publish version 2").click();
    await user.sees("Version 2 is live");

    await user.open(`/w/${workspace}/templates/offer`);
    await user.sees("Customers in version 1 of Trial still get an earlier text.");
    await checkScreen(user, "earlier-text");
    await button(page, "Use in every version…").click();
    await button(dialog, "Use in every version").click();
    await user.sees("Every version now sends this text");
    await expectOffer("stays", "20% off");
    expect(user.errors).toEqual([]);
  },
);
