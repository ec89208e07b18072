// Email from writing to delivery: templates, the inbox, consent, the suppression list, caps and quiet hours.
import { readFile } from "node:fs/promises";
import { afterEach, beforeAll, expect, inject, test } from "vitest";
import { SuppressionReason } from "../../src/api/messaging/suppressions";
import { sharedBrowser } from "../support/browser";
import { pickValue } from "../support/picker";
import { type Api, apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId, send } from "../support/world";

const browser = await sharedBrowser();
let api: Api;

beforeAll(() => {
  api = apiOf(inject("server"));
});
afterEach(releaseAllUsers);

/** Sends one email for each `news.issued`, until the customer orders. */
const newsJourney = `
journey: news
title: Newsletter
entry: [{ on: news.issued }]
exit: [{ on: order.paid, outcome: converted }]
stages:
  - stage: reading
    enter: [{ email: { to: "{{ customer.email }}", subject: "Issue {{ signal.data.issue }}", text: "Read all about it" } }]
    transitions: [{ to: reading, on: news.issued }, { to: gone, after: 90d }]
  - { stage: gone, end: lost }
`;

const sendIssue = (workspace: string, who: string, number: number) =>
  send(api, [{ who, type: "news.issued", data: { issue: number } }], workspace);

const expectSubjects = (workspace: string) =>
  expect.poll(async () => (await api.templates.listInbox({ workspace })).messages.map(({ email }) => email?.subject));

async function createMarkdownTemplate(user: User, name: string) {
  await user.click(user.button("New template…"));
  await user.type(name);
  await user.page.getByLabel("Write in Markdown or HTML").check();
  await user.click(user.button("Create template"));
}

async function visit(workspace: string, page: string) {
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${workspace}/${page}`);
  return user;
}

const htmlPart = (user: User) => user.page.frameLocator("iframe[title='HTML part']");

test("a template is previewed for a customer as the server renders it, and a test arrives in the inbox", async () => {
  const workspace = `preview-${runId}`;
  await send(
    api,
    [{ who: "ann@example.com", type: "crm.synced", attributes: { name: "Ann<b> Lee", city: "Oslo" } }],
    workspace,
  );
  const user = await visit(workspace, "");
  await user.click(user.link("Templates"));
  await createMarkdownTemplate(user, "welcome");
  await htmlPart(user).getByText("Hi there,").waitFor();
  await htmlPart(user).getByText("Unsubscribe").waitFor();

  const message = user.page.getByLabel("Message");
  await user.page.getByLabel("Subject", { exact: true }).fill("For {{ customer.email }}");
  await user.sees("For sample@example.org");
  await user.page.getByLabel("Subject", { exact: true }).fill("News from {{ customer.city }}");
  await message.press("Control+End");
  await user.page.keyboard.insertText(
    `\n\nYour **style=1** awaits.\n\n<a href="https://shop.example/buy" style="color: rgb(200, 0, 0)">Buy now</a>\n\n![Our logo](https://shop.example/logo.png)`,
  );
  await user.sees("News from [city]");
  await user.sees("Add a default for customer.city");
  expect(await user.page.getByText("would fail").count()).toBe(0);
  expect(await user.button("Send test…").isDisabled()).toBe(true);

  await user.page.getByLabel("Preview as").fill("nobody@example.com");
  await user.sees("Customer not found");
  await user.page.getByLabel("Preview as").fill("ann@example.com");
  await user.sees("News from Oslo");
  await htmlPart(user).getByText("Hi Ann<b>,").waitFor();
  await htmlPart(user)
    .locator("strong", { hasText: /^style=1$/ })
    .waitFor();
  const button = htmlPart(user).getByRole("link", { name: "Buy now" });
  expect(await button.evaluate((link) => getComputedStyle(link).color)).toBe("rgb(200, 0, 0)");
  await user.sees("1 remote image not shown");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Plain text"));
  expect(await user.page.locator("pre").textContent()).toMatch(/Buy now.*https:\/\/shop\.example\/buy/);

  await user.click(user.button("Send test…"));
  await user.type("kim@example.com");
  await user.click(user.button("Send test email"));
  await user.click(user.link("Open it under Test emails"));
  await user.click(user.button("Leave for now"));
  await user.page.getByRole("link", { name: /News from Oslo.*kim@example.com.*Test/ }).waitFor();
  await htmlPart(user).getByText("Hi Ann<b>,").waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  expect(user.errors).toEqual([]);
});

test("saving a template and publishing its journey both warn of a value that the journey lacks", async () => {
  const workspace = `values-${runId}`;
  const journey = newsJourney.replace(/subject: .* it"/, "template: issue");
  await api.templates.put({ workspace, name: "issue", text: "Subject: News\n\nHello", actor: "kim" });
  await api.journeys.publish({ workspace, text: journey, actor: "kim" });
  const user = await visit(workspace, "templates/issue");
  await user.page.getByLabel("Subject", { exact: true }).fill("Your {{ vars.tier }} news");
  await user.click(user.button("Save template"));
  await user.sees("reads “vars.tier”, which version 1 of journey “news” does not provide");
  expect(await user.accessibilityViolations()).toEqual([]);

  await api.journeys.putDraft({
    workspace,
    journey: "news",
    baseVersion: 1,
    text: journey.replace("90d", "60d"),
    actor: "kim",
  });
  await user.open(`/w/${workspace}/journeys/news/edit`);
  await user.click(user.button("Publish…"));
  await user.page
    .getByRole("dialog")
    .getByText(/vars\.tier.*which this journey does not provide/)
    .waitFor();
  expect(user.errors).toEqual([]);
});

test("a layout and a template are written with the toolbar, and the journey sends what the preview showed", async () => {
  const workspace = `toolbar-${runId}`;
  await send(api, [{ who: "ann@example.com", type: "crm.synced", attributes: { city: "Oslo" } }], workspace);
  const user = await visit(workspace, "templates");
  const { page } = user;
  const field = (label: string) => page.getByLabel(label, { exact: true });
  const tool = (name: string) =>
    page.getByRole("group", { name: "Formatting" }).getByRole("button", { name, exact: true });
  await user.click(user.button("New layout…"));
  await user.type("Brand\n");
  await user.sees("Marketing email needs your postal address. Write it");
  await field("Header").fill("Acme Outdoor");
  await field("Brand colour").fill("teal");
  await user.click(user.button("Save layout"));
  await field("Brand colour").and(page.locator("[aria-invalid=true]")).waitFor();
  await field("Brand colour").fill("#0f766e");
  await field("From").fill("Acme <hello@acme.example>");
  await htmlPart(user).getByText("Acme Outdoor").waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Save layout"));
  await user.sees("Layout brand saved");

  await user.click(user.link("Templates"));
  await user.link("Brand").waitFor();
  await createMarkdownTemplate(user, "Spring sale");
  await field("Layout").selectOption("brand");
  await field("Subject").fill("Spring in");
  await pickValue(field("Insert field").first(), "customer.city");
  await field("Preheader").fill("Three days only");
  await field("From").fill("Maya");
  await user.click(tool("Bold"));
  await user.type("Tents are 20% off");
  await page.keyboard.press("Control+End");
  await user.click(tool("Button"));
  await user.type("Shop now");
  await user.press("Tab");
  await user.type("shop.example/sale?code={{ vars.code }}\n");
  await field("Sample code").fill("A 1");
  const button = htmlPart(user).getByRole("link", { name: "Shop now" });
  await expect.poll(() => button.getAttribute("href")).toBe("https://shop.example/sale?code=A%201");
  expect(await button.evaluate((link) => getComputedStyle(link).backgroundColor)).toBe("rgb(15, 118, 110)");
  await user.sees("Maya <hello@acme.example>");
  // Axe reports a button that is half scrolled under the bar with Save as too small.
  await page.evaluate(() => scrollTo(0, 0));
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Save template"));
  await user.sees("Template spring_sale saved");

  const sale = `journey: sale
variables: { code: { from: signal.data.code } }
entry: [{ on: sale.began }]
stages: [{ stage: sent, end: done }]
`;
  await publish(api, sale, "Ada", workspace);
  await user.click(user.button("Use in a journey…"));
  await user.click(user.link("Sale"));
  await user.click(user.button("Add the email"));
  await user.click(user.button("Publish…"));
  await user.click(user.button("Publish version 2"));
  await user.sees("Version 2 is live");
  await send(api, [{ who: "ann@example.com", type: "sale.began", data: { code: "B2" } }], workspace);
  await expectSubjects(workspace).toEqual(["Spring in Oslo"]);
  await user.open(`/w/${workspace}/inbox`);
  await user.sees("Three days only");
  await user.click(user.button("Plain text"));
  expect(await page.locator("pre").textContent()).toMatch(
    /^Acme Outdoor\n\nHi there,\n\nTents are 20% off\n\nShop now: https:\/\/shop\.example\/sale\?code=B2\n\nUnsubscribe \(/,
  );
  await user.open(`/w/${workspace}/templates/spring_sale`);
  await user.click(user.button("Use the latest customer"));
  await expect.poll(() => button.getAttribute("href")).toBe("https://shop.example/sale?code=B2");
  expect(user.errors).toEqual([]);
});

test("a translation is added to a template as a tab, and an earlier revision can be restored", async () => {
  const workspace = `languages-${runId}`;
  const put = (text: string) => api.templates.put({ workspace, name: "welcome", text, actor: "Ada" });
  await put("Subject: First\n\nHello");
  await put("Subject: Second\n\nHello\n\n[Unsubscribe](unsubscribe:)");
  const user = await visit(workspace, "templates/welcome");
  const subject = user.page.getByLabel("Subject", { exact: true });
  await user.click(user.button("Add language…"));
  await user.type("Arabic");
  await user.click(user.button("Start translating"));
  await htmlPart(user).locator("html[lang=ar][dir=rtl]").getByText("إلغاء الاشتراك").waitFor();
  await user.page.getByLabel("Message").fill("One\n{% include 'two' %}");
  await user.sees(/would fail to send.*\(line 2\)/);
  await user.page.getByLabel("Message").fill("مرحبا");
  await user.click(user.button("Save template"));
  const preview = () => api.templates.preview({ workspace, name: "welcome", language: "ar-EG" });
  await expect.poll(async () => (await preview()).email?.text).toBe("مرحبا\n");

  await user.click(user.button("Default"));
  await htmlPart(user).getByText("Hello").waitFor();
  await user.pick("More actions", "History…");
  await user.page.locator("mark", { hasText: "Subject: First" }).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Restore this revision"));
  await expect.poll(() => subject.inputValue()).toBe("First");

  await user.click(user.button("Duplicate…"));
  await user.page.getByLabel("Name", { exact: true }).fill("Welcome");
  await user.click(user.button("Create copy"));
  await user.sees("The ID welcome is taken");
  await user.page.getByLabel("Name", { exact: true }).fill("Welcome back");
  await user.click(user.button("Create copy"));
  await user.page.getByRole("heading", { level: 1, name: "Welcome back" }).waitFor();
  const textOf = async (name: string) => (await api.templates.list({ workspace, name })).templates[0]?.text;
  expect(await textOf("welcome_back")).toBe("Subject: First\n\nHello");
  expect(await textOf("welcome_back.ar")).toContain("مرحبا");
  expect(user.errors).toEqual([]);
});

test("a new email includes the first name and company by default, and its editor autocompletes fields", async () => {
  const workspace = `starter-${runId}`;
  await send(
    api,
    [{ who: "ann@example.com", type: "crm.synced", attributes: { first_name: "Ann", city: "Oslo" } }],
    workspace,
  );
  await expect.poll(async () => (await api.catalogue.listTypes({ workspace })).attributes.length).toBe(2);
  await api.workspaces.update({
    workspace,
    settings: { company: { name: "1. *Star* & {{ Co }} <b>", address: "2 High St\nLeeds" } },
    actor: "Ada",
  });
  const user = await visit(workspace, "templates");
  await createMarkdownTemplate(user, "First");
  const { page } = user;
  await page.getByLabel("Subject", { exact: true }).fill("Hello");
  const message = page.getByLabel("Message");
  for (const key of ["Control+Home", "ArrowDown", "ArrowDown"]) await message.press(key);
  await user.type("See you in {{ cit");
  await user.click(page.getByRole("listbox").getByRole("option", { name: /customer\.city/ }));
  await page.locator(".cm-field", { hasText: "customer.city" }).waitFor();
  await page.getByLabel("Written in").focus();
  const { y = -1 } = (await user.button("Save template").boundingBox()) ?? {};
  expect(y > 0 && y < 200).toBe(true);
  await user.click(user.button("Save template"));
  await user.sees("Template first saved");
  const { email } = await api.templates.preview({
    workspace,
    name: "first",
    customer: { name: "email", value: "ann@example.com" },
  });
  expect(email?.text).toMatch(/^1\. \*Star\*.*\n\nHi Ann,\n\nSee you in Oslo\n/);
  expect(email?.text).toContain("\n1. *Star* & {{ Co }} <b>, 2 High St, Leeds\n\nUnsubscribe");

  await message.fill("Changed");
  await user.click(user.button("Discard changes"));
  await message.getByText("See you in").waitFor();
  expect(await user.button("Save template").isDisabled()).toBe(true);
  expect(user.errors).toEqual([]);
});

test("scripts and forms in a template do nothing in the preview", async () => {
  const workspace = `inert-${runId}`;
  const text = [
    "Subject: Hi\n",
    "<style>.loud { font-size: 40px }</style>",
    "<script>parent.document.title = 'changed'</script>",
    `<p class="loud" onclick="parent.document.title = 'changed'">Loud</p>`,
    `<form action="/x"><input name="a"></form><a href="javascript:alert(1)">Link</a>`,
  ].join("\n");
  await api.templates.put({ workspace, name: "raw", text, actor: "Ada" });
  const user = await visit(workspace, "templates/raw");
  const loud = htmlPart(user).getByText("Loud");
  await loud.click();
  expect(await loud.evaluate((element) => getComputedStyle(element).fontSize)).toBe("40px");
  expect(await htmlPart(user).locator("script, form, input, [onclick], [href^=javascript]").count()).toBe(0);
  expect(await user.page.title()).toBe("Raw · Sojourn");
  expect(user.errors).toEqual([]);
});

test("a template shows its errors once, and never overwrites a colleague's version", { tags: ["slow"] }, async () => {
  const workspace = `editor-${runId}`;
  await api.templates.put({ workspace, name: "welcome", text: "Subject: Hi\n\nFirst", actor: "Ada" });
  const user = await visit(workspace, "templates/welcome");
  const message = user.page.getByLabel("Message");
  await message.fill("Dear {{ customer.name");
  await user.sees("This email would fail to send.");
  await user.click(user.button("Save template"));
  await message.and(user.page.locator("[aria-invalid=true]")).waitFor();
  expect(await user.page.getByRole("alert").count()).toBe(1);
  expect(await user.page.getByText(/without .\}\}/).count()).toBe(1);

  await message.fill("Mine");
  await api.templates.put({ workspace, name: "welcome", text: "Subject: Hi\n\nTheirs", actor: "Ada" });
  await user.sees("Ada saved a newer version");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Keep mine"));
  await user.click(user.button("Save template"));
  await user.sees(/^Saved .* by Kim$/);
  const [saved] = (await api.templates.list({ workspace, name: "welcome" })).templates;
  expect(saved?.text).toBe("Subject: Hi\n\nMine");
});

test("the inbox shows a journey's email, finds it by recipient and links to the customer", async () => {
  const workspace = `inbox-${runId}`;
  await publish(api, newsJourney, "Ada", workspace);
  const user = await visit(workspace, "");
  await user.navigateTo("Test emails");
  await user.sees("No email yet");
  await sendIssue(workspace, "ann@example.com", 1);
  await sendIssue(workspace, "bob@example.com", 2);
  const messages = user.page.getByRole("list", { name: "Messages" }).getByRole("link");
  await expect.poll(() => messages.count()).toBe(2);
  await user.page.getByLabel("Search by recipient").fill("ANN@");
  await expect.poll(() => messages.count()).toBe(1);
  await user.sees("Read all about it");
  await user.link("Open record in Newsletter").waitFor();
  await user.click(user.link("Open customer"));
  await user.sees("Email “Issue 1” sent");
  await user.sees("Newsletter: to ann@example.com");
  expect(user.errors).toEqual([]);
});

test("support unsubscribes and resubscribes a customer, and the timeline says why an email was skipped", async () => {
  const workspace = `consent-${runId}`;
  await publish(api, newsJourney, "Ada", workspace);
  await sendIssue(workspace, "ann@example.com", 1);
  await expectSubjects(workspace).toEqual(["Issue 1"]);
  const user = await visit(workspace, "customers#email=ann@example.com");
  const consent = user.page.getByRole("region", { name: "Consent" });
  await consent.getByText("Never asked", { exact: true }).waitFor();
  await user.pick("Change consent", "Unsubscribe…");
  await user.click(user.button("Unsubscribe customer"));
  await consent.getByText("Unsubscribed", { exact: true }).waitFor();
  await sendIssue(workspace, "ann@example.com", 2);
  await user.sees(/skipped: .*unsubscribed/);

  await user.pick("Change consent", "Resubscribe…");
  expect(await user.button("Resubscribe customer").isDisabled()).toBe(true);
  await user.page.getByLabel("The customer has asked").check();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Resubscribe customer"));
  await consent.getByText("Subscribed", { exact: true }).waitFor();
  await consent.getByText("Entered manually").waitFor();
  await sendIssue(workspace, "ann@example.com", 3);
  await expectSubjects(workspace).toEqual(["Issue 3", "Issue 1"]);

  await api.suppressions.add({
    workspace,
    suppressions: [{ address: "ann@example.com", reason: SuppressionReason.HARD_BOUNCE }],
    actor: "Ada",
  });
  await sendIssue(workspace, "ann@example.com", 4);
  await user.sees(/skipped: .*suppression list \(hard bounce\)/);
  await user.click(consent.getByRole("link"));
  await user.page.getByRole("row", { name: /ann@example.com Hard bounce/ }).waitFor();
  expect(user.errors).toEqual([]);
});

test("the suppression list is filled, searched, exported and imported again", async () => {
  const workspace = `suppressions-${runId}`;
  const user = await visit(workspace, "");
  const rows = user.page.locator("tbody tr");
  const upload = async (content: string) => {
    await user.click(user.link("Import CSV"));
    await user.page
      .getByLabel("List of addresses")
      .setInputFiles({ name: "list.csv", mimeType: "text/csv", buffer: Buffer.from(content) });
  };
  const confirm = async () => {
    await user.click(user.button("Review"));
    await user.click(user.button(/^Import$/));
  };
  await user.navigateTo("Customers", "Suppression list");
  await user.sees("No suppressed addresses");

  await user.click(user.button("Add addresses…"));
  await user.page.getByLabel("Addresses", { exact: true }).fill("Ann@Example.com\nnot an address\n+31612345678");
  await user.click(user.button("Add to list"));
  await user.sees("1 address was not added");
  expect(await user.page.getByLabel("Addresses", { exact: true }).inputValue()).toBe("not an address");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Cancel"));

  await upload("Name;Email Address\nAnn;ann@example.com\nBob;bob@example.com\nCy;nope\n");
  await confirm();
  await user.sees("2 addresses added");
  await user.page.getByRole("row", { name: /^4 / }).waitFor();
  await user.click(user.link("View the list"));
  await user.sees("4 entries");

  const download = user.page.waitForEvent("download");
  await user.click(user.button("Export CSV"));
  const exported = await readFile(await (await download).path(), "utf8");

  await user.page.getByLabel("Search addresses").fill("ann");
  await expect.poll(() => rows.count()).toBe(2);
  await user.click(rows.filter({ hasText: "Blocked manually" }).getByRole("button"));
  await user.sees("This address stays on the list as: Unsubscribed.");
  await user.click(user.button("Remove from list"));
  await expect.poll(() => rows.count()).toBe(1);
  await user.click(rows.getByRole("button"));
  await user.sees("Journeys will be able to contact this address again.");
  await user.click(user.button("Remove from list"));
  await user.sees("No matching addresses");

  await upload(exported);
  await confirm();
  await user.sees("2 addresses added, 2 already on the list.");
  const { suppressions } = await api.suppressions.list({ workspace, address: "ann@example.com" });
  expect(suppressions.map(({ reason }) => reason).toSorted()).toEqual([
    SuppressionReason.UNSUBSCRIBED,
    SuppressionReason.MANUAL,
  ]);

  await user.click(user.link("View the list"));
  await upload("Email,Newsletter\ndi@example.com,yes\ned@example.com,paused\n");
  await user.page.getByLabel("Meaning of “paused”").waitFor();
  expect(await user.button("Review").isDisabled()).toBe(true);
  await user.page.getByLabel("Meaning of “paused”").selectOption("Must not be contacted");
  await confirm();
  await user.sees("1 address added.");
  expect(user.errors).toEqual([]);
});

test("a topic is defined in the settings, and support unsubscribes a customer from it", async () => {
  const workspace = `topics-${runId}`;
  await publish(api, newsJourney, "Ada", workspace);
  const user = await visit(workspace, "settings/messaging");
  await user.click(user.button("Add topic"));
  await user.page.getByLabel("Title", { exact: true }).fill("Weekly news");
  await user.click(user.button("Add cap"));
  await user.page.getByLabel("Over the cap").selectOption("Postpone");
  await user.click(user.button("Save changes"));
  await user.sees(/^Saved .* by Kim/);
  expect((await api.templates.getContactPolicy({ workspace })).policy?.text).toContain("postpone: true");
  await publish(api, `${newsJourney}topic: weekly_news\n`, "Ada", workspace);
  await sendIssue(workspace, "ann@example.com", 1);
  await expectSubjects(workspace).toEqual(["Issue 1"]);

  await user.click(user.link("Customers"));
  await user.click(user.link("ann@example.com"));
  await user.sees("Weekly news");
  await user.pick("Change consent", "Change topics…");
  await user.page.getByLabel("Weekly news").uncheck();
  await user.click(user.button("Save topics"));
  await user.sees(/^Unsubscribed$/);
  await user.click(user.link("Suppression list"));
  await user.sees("Unsubscribed from weekly_news");
  expect(user.errors).toEqual([]);
});

test("frequency caps and quiet hours set in the form postpone an email, and leaving the journey cancels it", async () => {
  const workspace = `policy-${runId}`;
  await publish(api, newsJourney, "Ada", workspace);
  const user = await visit(workspace, "settings/messaging");
  await user.click(user.button("Add cap"));
  await user.page.getByLabel("Maximum messages").fill("1");
  await user.page.getByLabel("Country").selectOption("Norway");
  await user.page.getByLabel("Name of a call").fill("send_sms");
  await user.press("Enter");
  await user.click(user.button("Save changes"));
  await user.sees(/^Saved .* by Kim/);
  await sendIssue(workspace, "ann@example.com", 1);
  await expectSubjects(workspace).toEqual(["Issue 1"]);
  await sendIssue(workspace, "ann@example.com", 2);

  await user.page.reload();
  expect(await user.page.getByLabel("Maximum messages").inputValue()).toBe("1");
  expect(await user.page.getByLabel("Country").inputValue()).toBe("NO");
  expect(
    await user.page.getByRole("group", { name: "These contact customers" }).getByLabel("send_sms").isChecked(),
  ).toBe(true);
  const hoursFromNow = (hours: number) => new Date(Date.now() + hours * 3_600_000).toISOString().slice(11, 16);
  await user.click(user.button("Add quiet period"));
  await user.page.getByLabel("From", { exact: true }).fill(hoursFromNow(-1));
  await user.page.getByLabel("Until", { exact: true }).fill(hoursFromNow(2));
  await user.page.getByLabel("Default time zone").fill("UTC");
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.button("Save changes"));
  await user.sees("Messaging settings saved");

  await user.open(`/w/${workspace}/customers#email=ann@example.com`);
  await user.sees(/Issue 2.* skipped: .*already been sent 1 email in .*, and your frequency cap allows 1/);
  await sendIssue(workspace, "bob@example.com", 3);
  await user.open(`/w/${workspace}/customers#email=bob@example.com`);
  await user.sees(/waiting: .*quiet hours/);
  await user.page.getByRole("list", { name: "Pending actions" }).getByText("Issue 3").waitFor();
  await send(api, [{ who: "bob@example.com", type: "order.paid" }], workspace);
  await user.sees(/skipped: withdrawn/);

  // The same holds when the exit follows at once and the quiet hours end soon.
  const end = new Date(Date.now() + 15_000).toISOString().slice(11, 19);
  const text = `quiet: [{ of: email, from: "${hoursFromNow(-1)}", to: "${end}" }]`;
  await api.templates.putContactPolicy({ workspace, text, actor: "Ada" });
  await sendIssue(workspace, "cy@example.com", 4);
  await send(api, [{ who: "cy@example.com", type: "order.paid" }], workspace);
  await user.open(`/w/${workspace}/customers#email=cy@example.com`);
  await user.sees(/Issue 4.* skipped: withdrawn/);
  await expectSubjects(workspace).toEqual(["Issue 1"]);
  expect(user.errors).toEqual([]);
});

test("a rejected template shows the error at its field, and Duplicate does not overwrite its draft", async () => {
  const workspace = `mistakes-${runId}`;
  await api.templates.put({ workspace, name: "offer", text: "Subject: Offer\n\nHello" });
  const user = await visit(workspace, "templates");
  await createMarkdownTemplate(user, "Offer copy");
  const input = (label: string) => user.page.getByLabel(label, { exact: true });
  // Only a template without a layout has a colour of its own.
  await input("Layout").selectOption("");
  for (const [label, wrong, right] of [
    ["Subject", "{% if %}", "Unsaved"],
    ["Reply to", "nobody", ""],
    ["Brand colour", "greenish", ""],
    ["Message", "{% if %}", "Hello"],
  ] as const) {
    await input(label).fill(wrong);
    await user.click(user.button("Save template"));
    await expect.poll(() => input(label).getAttribute("aria-invalid")).toBe("true");
    await input(label).fill(right);
  }

  await user.open(`/w/${workspace}/templates/offer`);
  await user.click(user.button("Duplicate…"));
  await user.page.getByRole("dialog").getByLabel("Name", { exact: true }).fill("Offer copy");
  await user.click(user.button("Create copy"));
  await user.sees("You have an unsaved draft with the ID offer_copy");
  await user.open(`/w/${workspace}/templates/offer_copy`);
  expect(await input("Subject").inputValue()).toBe("Unsaved");
});
