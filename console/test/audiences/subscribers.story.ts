// Subscribers sign up, confirm, are tagged and get a newsletter.
import { readFile } from "node:fs/promises";
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterEach, expect, inject, onTestFinished, test } from "vitest";
import { Hooks } from "../../src/api/integrations/hooks";
import { sharedBrowser } from "../support/browser";
import { addBlock, addCondition, button, chooseOption, field, fillField, group } from "../support/canvas";
import { expectFitsPhone, saveScreenshot } from "../support/screens";
import { type Api, apiOf, startSojournWithPublicUrl } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { runId, send } from "../support/world";

const browser = await sharedBrowser();
afterEach(releaseAllUsers);

const newsletterPolicy = "topics: [{ topic: newsletter, title: Newsletter, default: unsubscribed }]";

async function checkAccessibility(user: User, name: string) {
  await user.page.emulateMedia({ colorScheme: "light" });
  await saveScreenshot(user, name);
  expect(await user.accessibilityViolations(), name).toEqual([]);
}

/** The plain text of each email to an address, oldest first. */
async function emailsTo(api: Api, address: string) {
  const workspace = "default";
  const { messages } = await api.templates.listInbox({ workspace, to: address });
  const opened = await Promise.all(messages.map(({ id }) => api.templates.getInboxMessage({ workspace, id })));
  return opened.map(({ message }) => message?.email?.text).toReversed();
}

/** Returns the URL of the form's page. */
async function createForm(user: User): Promise<string> {
  const { page } = user;
  await user.navigateTo("Sign-up forms");
  await button(page, "New sign-up form…").click();
  await fillField(page, "Title", "Garden news");
  await fillField(page, "What people agree to", "Send me <b>tips</b> & offers.");
  await field(page, "Newsletter").check();
  await saveScreenshot(user, "new-form");
  await button(page, "Create form").click();
  return (await user.link("Open the sign-up page").getAttribute("href")) ?? "";
}

async function publishWelcomeJourney(user: User) {
  const { page } = user;
  await button(page, "Create a welcome journey").click();
  await addBlock(page, "Add tag");
  await fillField(page, "Tags", "gardener");
  await user.sees("Add tag gardener");
  await saveScreenshot(user, "welcome-journey");
  await button(page, "Publish…").click();
  await button(page.getByRole("dialog"), "Publish").click();
  await user.sees("Version 1 is live");
}

async function signUp(visitor: User, url: string, address: string, name: string) {
  await visitor.open(url);
  await visitor.page.getByLabel("Email").fill(address);
  await visitor.page.getByLabel("First name").fill(name);
  await saveScreenshot(visitor, "hosted-page");
  await visitor.button("Sign up").click();
  await visitor.sees(/check your/i);
}

async function sendNewsletterToTag(user: User) {
  const { page } = user;
  await user.link("Broadcasts").click();
  await user.link("Create a broadcast").click();
  await chooseOption(page, "Audience", "Tagged gardener (1 customer)");
  await chooseOption(page, "Topic", "Newsletter");
  await button(page, "Next").click();
  await chooseOption(page, "Template", "Spring");
  await user.sees("For ann@example.com");
  await button(page, "Next").click();
  await button(page, "Next").click();
  await user.sees("Customers tagged “gardener”");
  await button(page, "Send to 1 customer").click();
}

test("a visitor signs up, confirms, is welcomed by name and tagged, and gets the newsletter for that tag", async () => {
  const { api, ...server } = await startSojournWithPublicUrl("--shards", "1");
  onTestFinished(server.stop);
  const author = { workspace: "default", actor: "Ada" };
  await api.templates.putContactPolicy({ ...author, text: newsletterPolicy });
  await api.workspaces.update({ ...author, settings: { company: { name: "Fern", address: "12 Mill Lane" } } });
  await api.templates.put({
    ...author,
    name: "spring",
    text: "Subject: Spring\n\nTime to sow.\n\n[Unsubscribe](unsubscribe:)",
  });

  const user = await User.create(browser, server.page, { width: 1440, height: 900 });
  await user.open("/");
  const formUrl = await createForm(user);
  await publishWelcomeJourney(user);

  // Ann confirms, and Bo does not.
  const visitor = await User.create(browser, "");
  await signUp(visitor, formUrl, "bo@example.com", "Bo");
  await signUp(visitor, formUrl, "ann@example.com", "Ann");
  await expect.poll(() => emailsTo(api, "ann@example.com")).toHaveLength(1);
  const [request = ""] = await emailsTo(api, "ann@example.com");
  await visitor.open(/http:[^\s)]+/.exec(request)?.[0] ?? "");
  await visitor.page.getByRole("button").click();
  const welcome = expect.stringMatching(/glad you’re here.*Hi Ann,.*12 Mill Lane/is);
  await expect.poll(() => emailsTo(api, "ann@example.com")).toEqual([request, welcome]);
  const [latest] = (await api.templates.listInbox({ workspace: "default", to: "ann@example.com" })).messages;
  expect(latest?.email?.from).toMatch(/^Fern </);

  await user.open("/w/default/forms");
  await user.link(/^Garden news/).click();
  await user.sees(/Confirmed\s*1\s*Waiting to confirm\s*1/);
  await user.link("Welcome to Garden news").waitFor();
  await checkAccessibility(user, "form");
  await expectFitsPhone(user, "form");

  await user.link("ann@example.com").click();
  await user.sees(
    /Subscribed\s*Gets broadcasts, because .*Source\s*Sign-up form.*Confirmed.*Send me <b>tips<\/b> & offers/,
  );
  await user.button("Remove tag gardener").waitFor();
  await user.sees("Added “gardener” to tags");
  await checkAccessibility(user, "subscriber");

  await sendNewsletterToTag(user);
  await expect
    .poll(() => emailsTo(api, "ann@example.com"))
    .toEqual([request, welcome, expect.stringContaining("Time to sow.")]);
  expect(await emailsTo(api, "bo@example.com")).toHaveLength(1);
  expect([...user.errors, ...visitor.errors]).toEqual([]);
});

test(
  "a basic sign-up form keeps its settings when confirmation is added, and shows why submissions are rejected",
  { tags: ["slow"] },
  async () => {
    const hooks = createClient(Hooks, createGrpcWebTransport({ baseUrl: inject("server") }));
    const workspace = `basic-form-${runId}`;
    const form = { fields: ["first_name"], redirect: "https://example.org/thanks", perSource: 7 };
    const hook = { name: "signup", type: "news.requested", form };
    const { address } = await hooks.put({ workspace, hook, actor: "Ada" });
    const user = await User.create(browser, inject("console"));
    const { page } = user;

    await user.open(`/w/${workspace}/forms/signup`);
    await button(page, "Edit…").click();
    await fillField(page, "Label", "Vorname");
    await button(page, "Add field").click();
    await fillField(group(page, "Field 2"), "Label", "Straße");
    await page.getByText("Confirmation and protection", { exact: true }).click();
    await page.getByLabel("Send a confirmation email").check();
    await fillField(page, "Maximum sign-ups per day", "1");
    await page.getByText("More options").click();
    await fillField(page, "Email subject", "Bitte bestätigen");
    await checkAccessibility(user, "edit-form");
    await button(page, "Save form").click();
    await button(page, "Create a welcome journey").waitFor();
    const changes = {
      fields: ["first_name", "strasse"],
      labels: { first_name: "Vorname" },
      confirmation: { subject: "Bitte bestätigen" },
    };
    expect(await hooks.get({ workspace, name: "signup" })).toMatchObject({
      address,
      hook: { ...hook, form: { ...form, ...changes } },
    });

    for (const email of ["nobody", "ann@example.com", "bo@example.com"])
      await fetch(address, { method: "POST", body: new URLSearchParams({ email }), redirect: "manual" });
    await button(page, "Refused").click();
    await page.getByRole("row", { name: /over the rate limit.*(day|daily)/i }).waitFor();
    await checkAccessibility(user, "refusals");
    await user.pick("More actions", "Delete…");
    await button(page, "Delete form").click();
    await user.sees("No sign-up forms yet");
    expect(user.errors).toEqual([]);
  },
);

async function exportLines({ page }: User) {
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Export CSV").click()]);
  return (await readFile(await download.path(), "utf8")).trim().split("\r\n");
}

test(
  "customers are added and tagged manually, selected by tag and topic, and exported",
  { tags: ["slow"] },
  async () => {
    const api = apiOf(inject("server"));
    const workspace = `tags-${runId}`;
    await api.templates.putContactPolicy({ workspace, actor: "Ada", text: newsletterPolicy });
    const people = { ann: { tags: "non-vip, b2b", city: "ÉVRY" }, bo: { tags: ["VIP"], city: "Lyon" } };
    await send(
      api,
      Object.entries(people).map(([name, attributes]) => ({
        who: `${name}@example.com`,
        type: "crm.synced",
        attributes,
        ago: 0,
      })),
      workspace,
    );
    const user = await User.create(browser, inject("console"));
    const { page } = user;

    await user.open(`/w/${workspace}/customers`);
    await button(page, "Add customer…").click();
    await fillField(page, "Email", "Ann@example.com");
    await button(page, "Add customer").click();
    await user.sees("This customer already exists");
    await fillField(page, "Email", "cy@example.com");
    await fillField(page, "Tags", "vip, typo");
    await page.getByLabel("They have agreed").check();
    await field(page, "Newsletter").check();
    await checkAccessibility(user, "add-customer");
    await button(page, "Add customer").click();
    await button(page, "Remove tag typo").click();
    await button(page, "Remove tag").click();
    await button(page, "Remove tag typo").waitFor({ state: "detached" });

    await user.link("Customers").click();
    await button(page, "Add customer…").click();
    await fillField(page, "Email", "di@example.com");
    await button(page, "Add customer").click();
    await user.sees("No consent given");
    await checkAccessibility(user, "no-consent");

    await user.link("Customers").click();
    await user.sees("4 customers");
    await field(page, "Select this page").check();
    await field(page, "Select bo@example.com").uncheck();
    await checkAccessibility(user, "selection");
    await button(page, "Add tag…").click();
    await fillField(page, "Tags", "fair");
    await button(page, "Add tag").click();
    await user.sees("non-vip, b2b, fair");
    expect((await exportLines(user)).filter((line) => line.includes("fair"))).toHaveLength(3);

    await user.link("Audiences").click();
    await user.link("Create an audience").click();
    await fillField(page, "Name", "Readers");
    const members = async () => {
      const samples = await page.getByRole("listitem").filter({ hasText: "@example" }).allInnerTexts();
      return samples.map((text) => text.split("@")[0]).toSorted();
    };
    await fillField(page, "Field", "city");
    await fillField(page, "Value", "évry");
    await expect.poll(members).toEqual(["ann"]);
    await chooseOption(page, "Operator", "is not");
    await expect.poll(members).toEqual(["bo", "cy", "di"]);
    await addCondition(page, "Has a tag");
    await fillField(page, "Tag", "vip");
    await expect.poll(members).toEqual(["bo", "cy"]);
    await addCondition(page, "Gets a topic");
    await chooseOption(group(page, "Condition 3"), "Topic", "Newsletter");
    await expect.poll(members).toEqual(["cy"]);
    await checkAccessibility(user, "tag-rows");
    await button(page, "Save…").click();
    await button(page, "Save audience").click();

    await user.link("cy@example.com").waitFor();
    await page.getByRole("table", { name: "Members" }).waitFor();
    await user.pick("More actions", "Add tag to members…");
    await fillField(page, "Tags", "reader");
    await button(page, "Add tag").click();
    await field(page, "Export with tags and topics").check();
    await checkAccessibility(user, "audience-export");
    expect(await exportLines(user)).toEqual([
      expect.stringContaining("email,tags (list),newsletter (topic),"),
      expect.stringContaining('cy@example.com,"vip, fair, reader",yes,'),
    ]);
    expect(user.errors).toEqual([]);
  },
);

test(
  "a German shop publishes a single opt-in form with a topic checkbox and a privacy link",
  { tags: ["slow"] },
  async () => {
    const { api, ...server } = await startSojournWithPublicUrl("--shards", "1");
    onTestFinished(server.stop);
    const workspace = "default";
    await api.templates.putContactPolicy({ workspace, text: `${newsletterPolicy}\ntracking: agreed` });

    const user = await User.create(browser, server.page, { width: 1440, height: 900 });
    const { page } = user;
    await user.open(`/w/${workspace}/forms`);
    await button(page, "New sign-up form…").click();
    await fillField(page, "Title", "Gartenpost");
    await chooseOption(page, "Language", "German");
    await field(page, "Newsletter").check();
    await page.getByLabel("Show a checkbox for “Newsletter”").check();
    await page.getByText("Confirmation and protection", { exact: true }).click();
    await page.getByLabel("Subscribe at once").check();
    await checkAccessibility(user, "single-opt-in-form");
    await button(page, "Create form").click();
    const url = (await user.link("Open the sign-up page").getAttribute("href")) ?? "";
    await saveScreenshot(user, "form-without-privacy-link");

    await user.link("your brand").click();
    await fillField(page, "Privacy policy", "garten.example/datenschutz");
    await button(page, "Save brand").click();
    await user.sees("Brand saved.");
    await saveScreenshot(user, "brand-privacy-link");

    const visitor = await User.create(browser, "");
    await visitor.open(url);
    await visitor.sees("Ich kann mich jederzeit abmelden.");
    expect(await visitor.link("Datenschutzerklärung").getAttribute("href")).toBe("https://garten.example/datenschutz");
    await visitor.page.getByLabel("E-Mail-Adresse").fill("ann@example.com");
    await visitor.page.getByLabel("Newsletter").check();
    await checkAccessibility(visitor, "german-hosted-page");
    await visitor.button("Anmelden").click();
    await visitor.sees("Danke für Ihre Anmeldung.");
    await saveScreenshot(visitor, "german-thanks");

    await user.open(`/w/${workspace}/forms/gartenpost`);
    await user.sees(/Subscribed\s*1/);
    expect(await emailsTo(api, "ann@example.com")).toEqual([]);
    expect(user.errors).toEqual([]);
  },
);
