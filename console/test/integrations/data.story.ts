// Getting data in and seeing it: the signal catalogue, the live feed, the customer list and enrolment from a file.
import { readFile } from "node:fs/promises";
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { afterEach, beforeAll, expect, inject, test } from "vitest";
import { Audiences } from "../../src/api/audiences/audiences";
import { sharedBrowser } from "../support/browser";
import { saveScreenshot } from "../support/screens";
import { type Api, apiOf } from "../support/server";
import { releaseAllUsers, User } from "../support/user";
import { publish, runId, send } from "../support/world";

const browser = await sharedBrowser();
let api: Api;

beforeAll(() => {
  api = apiOf(inject("server"));
});
afterEach(releaseAllUsers);

const webinar = `
journey: webinar
title: Spring webinar
entry: [{ on: webinar.invited }]
stages:
  - stage: invited
    enter: [{ email: { to: "{{ customer.email }}", subject: "{{ signal.data.topic }} for {{ customer.first_name }}", text: Hello } }]
    transitions: [{ to: invited, on: webinar.invited }, { to: attended, on: webinar.attended }]
  - { stage: attended, end: converted }
`;

async function visit(workspace: string, page: string) {
  const user = await User.create(browser, inject("console"));
  await user.open(`/w/${workspace}/${page}`);
  return user;
}

const row = (user: User, name: RegExp) => user.page.getByRole("row", { name });
const upload = (user: User, buffer: Buffer) =>
  user.page.getByLabel("CSV file").setInputFiles({ name: "people.csv", mimeType: "text/csv", buffer });

test("the signal catalogue lists each type's fields and journeys, and flags a misspelt type", async () => {
  const workspace = `catalogue-${runId}`;
  const user = await visit(workspace, "");
  await user.click(user.page.getByRole("navigation").getByRole("link", { name: /^Signals/ }));
  await user.sees("No signals received yet");
  await publish(api, webinar, "Kim", workspace);
  const invited = { type: "webinar.invited", data: { topic: "<b>Tax</b>" }, attributes: { first_name: "Ann" } };
  const who = "ann@example.com";
  await send(
    api,
    [
      { who, ...invited },
      { who, type: "webinar.atended" },
    ],
    workspace,
  );
  await row(user, /^webinar.attended Not received, but webinar.atended was Spring webinar/).waitFor();
  await row(user, /customer.first_name Text Ann/).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);

  await user.click(user.link("webinar.invited"));
  await row(user, /signal.data.topic Text <b>Tax<\/b>/).waitFor();
  expect(JSON.parse(await user.page.getByRole("textbox", { name: "Data", exact: true }).inputValue())).toEqual(
    invited.data,
  );
  expect(await user.accessibilityViolations()).toEqual([]);
  expect(user.errors).toEqual([]);
});

test("the live feed shows signals as they arrive, and catches up after a pause", async () => {
  const workspace = `feed-${runId}`;
  await publish(api, webinar, "Kim", workspace);
  const user = await visit(workspace, "signals/live");
  await user.sees("Waiting for signals");
  await send(api, [{ who: "ann@example.com", type: "webinar.invited", data: { topic: "Tax" } }], workspace);
  await row(user, /webinar.invited ann@example.com Spring webinar: started in Invited/).waitFor();
  await user.click(user.button("Details of webinar.invited"));
  await user.sees('"topic": "Tax"');
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.press("Escape");

  await user.click(user.button(/^Pause$/));
  await send(api, [{ who: "bo@example.com", type: "web.viewed" }], workspace);
  await user.click(user.button("Resume"));
  await row(user, /web.viewed bo@example.com Matched no journey/).waitFor();
  expect(await row(user, /webinar.invited ann/).count()).toBe(1);
  await user.page.getByLabel("Filter by customer").fill("BO@");
  await row(user, /webinar.invited ann/).waitFor({ state: "detached" });
  await row(user, /web.viewed bo/).waitFor();
  expect(user.errors).toEqual([]);
});

test("customers are browsed page by page, found by name, and corrected", async () => {
  const workspace = `browse-${runId}`;
  const crowd = Array.from({ length: 60 }, (_, n) => ({ who: `c${n}@example.com`, attributes: { city: "Rome" } }));
  const zoe = { who: "z@example.com", attributes: { name: "Zoë Müller", city: "Pariss" } };
  await send(
    api,
    [...crowd, zoe].map((one) => ({ ...one, type: "crm.synced" })),
    workspace,
  );
  const user = await visit(workspace, "customers");
  const listedCustomers = () => user.page.getByRole("table", { name: "Customers" }).getByRole("link").allTextContents();
  await user.sees("Page 1");
  await user.sees(/^61 customers$/);
  const first = await listedCustomers();
  await user.click(user.button("Next"));
  await user.sees("End of the list");
  expect([first.length, new Set([...first, ...(await listedCustomers())]).size]).toEqual([50, 61]);

  await user.page.getByLabel("Search customers").fill("muller paris");
  await expect.poll(listedCustomers).toEqual(["z@example.com"]);
  await user.click(user.button("Columns"));
  await user.click(user.page.getByRole("menuitemcheckbox", { name: "City" }));
  await user.press("Escape");
  await user.page.getByRole("row", { name: /Zoë Müller Pariss .* Never asked/ }).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);
  await user.click(user.link("z@example.com"));
  await user.click(user.button("Edit city"));
  await user.page.getByLabel("Value").fill("Lyon");
  await user.click(user.button("Save attribute"));
  await user.sees("city set to Lyon");
  await user.click(user.button("Edit name"));
  await user.page.getByLabel("Type").selectOption("Not set");
  await user.click(user.button("Save attribute"));
  await user.sees("name saved");
  await user.open(`/w/${workspace}/customers#_search=city%3Dlyon`);
  await row(user, /^Select z@example.com z@example.com Lyon .* City Lyon$/).waitFor();
  expect(user.errors).toEqual([]);
});

test("enrolling from an Excel export shows how many people will be contacted, and enrols each once", async () => {
  const workspace = `enrol-${runId}`;
  await publish(api, webinar, "Kim", workspace);
  await send(api, [{ who: "bo@example.com", type: "email.unsubscribed" }], workspace);
  const lines = [
    "Invitees;;",
    "E-Mail;Vorname;Score",
    "ann@example.com;Zoë;1,5",
    "bo@example.com;Bo;2",
    "=cmd();Cy;3",
    "ANN@example.com;Ann;4",
    ";;",
  ];
  const file = Buffer.from(lines.join("\r\n"), "latin1");
  const user = await visit(workspace, "customers");
  await user.click(user.link("Enrol from CSV"));
  await upload(user, Buffer.from("PK\x03\x04"));
  await user.sees(/workbook or ZIP archive cannot be read/);
  await upload(user, Buffer.from("Email,GDPR\nann@example.com,yes\nbo@example.com,no\n"));
  await user.sees(/looks like consent/);
  expect(await user.button("Review").isDisabled()).toBe(true);
  await user.page.getByLabel("How to read “GDPR”").selectOption("Yes means subscribed");
  await row(user, /bo@example.com Must not be contacted/).waitFor();
  await upload(user, file);
  await user.page.getByLabel("Encoding", { exact: true }).selectOption("windows-1252");
  await user.sees("4 rows, of which 2 cannot be imported");
  await user.page.getByLabel("Name for Vorname").fill("score");
  await user.sees(/Two columns are both imported as/);
  expect(await user.button("Review").isDisabled()).toBe(true);
  await user.page.getByLabel("Name for Vorname").fill("first_name");
  await row(user, /ann@example.com first_name Zoë score 1.5/).waitFor();
  await user.click(user.button("Review"));
  await user.sees(/^The journey would fail: .*topic/);
  await user.click(user.button("Back"));
  await user.page.getByLabel("topic").fill("Tax");
  expect(await user.accessibilityViolations()).toEqual([]);

  await user.click(user.button("Review"));
  await user.sees("2 people will be enrolled in Spring webinar. 1 person will be contacted.");
  await user.sees("1 person enrolled but not contacted: unsubscribed.");
  expect((await api.customers.list({ workspace })).customers.flatMap(({ journeys }) => journeys)).toEqual([]);
  expect(await user.accessibilityViolations()).toEqual([]);

  // The server starts enrolling them, but its response is lost.
  await user.page.route(
    "**/sojourn.v1.Imports/Start",
    async (route) => {
      await route.fetch();
      await route.abort();
    },
    { times: 1 },
  );
  await user.click(user.button("Enrol 2 people"));
  await user.sees("2 people enrolled in Spring webinar.");
  await row(user, /6 ANN@example.com Duplicate of line 3/).waitFor();
  const download = user.page.waitForEvent("download");
  await user.click(user.button("Download rejected rows"));
  const rejected = await readFile(await (await download).path(), "utf8");
  expect(rejected).toContain("cmd()");
  expect(rejected).not.toMatch(/(^|[,;])"?=cmd/m);

  await user.open(`/w/${workspace}/customers/enrol#journey=webinar`);
  await upload(user, file);
  await user.page.getByLabel("Encoding", { exact: true }).selectOption("windows-1252");
  await user.click(user.button("Review"));
  await user.sees("There is nobody new to enrol.");
  await user.sees("2 people skipped: already in this journey.");
  await expect
    .poll(async () => (await api.templates.listInbox({ workspace })).messages.map(({ email }) => email?.subject))
    .toEqual(["Tax for Zoë"]);
});

test("an audience is enrolled with an event date, and uploading an attendance file advances the attendees", async () => {
  const workspace = `attended-${runId}`;
  const talk = `journey: talk
variables: { starts: { type: time, from: signal.data.starts, on: talk.invited } }
entry: [{ on: talk.invited }]
stages:
  - { stage: invited, transitions: [{ to: came, on: talk.attended }, { to: missed, at: vars.starts }] }
  - { stage: came, end: converted }
  - { stage: missed, end: lost }`;
  await publish(api, talk, "Kim", workspace);
  const audiences = createClient(Audiences, createGrpcWebTransport({ baseUrl: inject("server") }));
  await audiences.put({ workspace, text: "audience: all\nwhen: has(customer.email)", actor: "Kim" });
  const customers = ["ann", "bo"].map((name) => ({ identifiers: [{ name: "email", value: `${name}@example.com` }] }));
  await api.customers.import({ workspace, customers });

  const user = await visit(workspace, "audiences/all");
  await user.click(user.button("Start a journey…"));
  await user.page.getByRole("dialog").getByLabel("Journey", { exact: true }).selectOption("Talk");
  await user.sees(/The journey reads “starts”/);
  await user.page.getByLabel("starts").fill("2030-03-04T17:00");
  await user.click(user.button("Enrol 2 members"));
  await user.sees("2 done");

  await user.open(`/w/${workspace}/customers/enrol`);
  await user.page.getByLabel("What to do").selectOption("Send a signal to those enrolled");
  await upload(user, Buffer.from("ann@example.com\ncy@example.com"));
  await user.click(user.button("Review"));
  await row(user, /cy@example.com Is not in this journey/).waitFor();
  await user.click(user.button("Send the signal to 1 person"));
  await user.sees("1 person got the signal in Talk.");
  expect((await api.journeys.list({ workspace })).journeys[0]?.active).toBe(1n);
  expect(user.errors).toEqual([]);
});

test("a long enrolment shows its progress, and can be cancelled and continued", async () => {
  const workspace = `enrol-long-${runId}`;
  const quiet =
    "journey: quiet\nentry: [{ on: a.b }]\nstages: [{ stage: in, transitions: [{ to: out, on: a.c }] }, { stage: out, end: done }]";
  await publish(api, quiet, "Kim", workspace);
  const user = await visit(workspace, "customers/enrol");
  const file = Buffer.from(Array.from({ length: 500 }, (_, n) => `p${n}@example.com`).join("\n"));
  const enrolled = async () => (await api.journeys.list({ workspace })).journeys[0]?.active ?? 0n;
  await upload(user, file);
  await user.click(user.button("Review"));
  await user.sees("500 people will be enrolled in Quiet. Nobody will be contacted.");

  // The quota keeps the enrolment from finishing.
  await api.workspaces.setQuotas({ workspace, signalsPerSecond: 20n });
  await user.click(user.button("Enrol 500 people"));
  await user.sees(/of 500 rows/);
  await expect.poll(enrolled).toBeGreaterThan(0n);
  await user.click(user.button("Cancel…"));
  await user.click(user.button("Cancel import"));
  await user.sees("To continue, upload people.csv again.");
  const before = await enrolled();
  expect(before).toBeLessThan(500n);
  await user.sees(new RegExp(`^${before} (people|person) enrolled in Quiet`));
  await saveScreenshot(user, "import-cancelled");

  await api.workspaces.setQuotas({ workspace, signalsPerSecond: 0n });
  await upload(user, file);
  await user.click(user.button("Review"));
  await user.click(user.button(`Enrol ${500n - before} people`));
  await user.sees(`${500n - before} people enrolled in Quiet.`);
  expect(await enrolled()).toBe(500n);
  expect(user.errors).toEqual([]);
});

test("a contact list is reviewed and imported without a journey, and importing it again changes nothing", async () => {
  const workspace = `contacts-${runId}`;
  const birthday = `
journey: birthday
entry: [{ date: customer.birthday, every: year, per_day: 100 }]
stages: [{ stage: greeted, end: done }]`;
  await publish(api, birthday, "Kim", workspace);
  await send(api, [{ who: "bo@example.com", type: "email.unsubscribed" }], workspace);
  const lines = [
    "Email,First Name,Birthday,Total Spent,Accepts Email Marketing",
    "ann@example.com,Ann,05/06/1990,120.50,yes",
    "bo@example.com,Bo,,n/a,yes",
    "cy@example.com,Cy,,0,no",
    "di at example.com,Di,,8,yes",
  ];
  const user = await visit(workspace, "customers");
  await user.click(user.link("Import customers"));
  const file = { name: "contacts.csv", mimeType: "text/csv", buffer: Buffer.from(lines.join("\n")) };
  await user.page.getByLabel("Contact list").setInputFiles(file);
  await user.sees(/could start with the day or the month/);
  expect(await user.button("Review").isDisabled()).toBe(true);
  await user.page.getByLabel("Format of Birthday").selectOption("Date, day first");
  await row(user, /ann@example.com first_name Ann birthday 1990-06-05 total_spent 120.5/).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);

  await user.click(user.button("Review"));
  await user.sees("2 new, 1 changed, 0 unchanged, 1 rejected");
  await user.sees("1 customer will be marked “No consent given”");
  await user.sees(/1 customer will stay unsubscribed/);
  await user.sees(/1 date entry will be scheduled for Birthday/);
  await row(user, /5 di at example.com .*not a valid email address/).waitFor();
  expect((await api.customers.list({ workspace })).customers).toHaveLength(1);
  expect(await user.accessibilityViolations()).toEqual([]);

  await user.click(user.button("Import"));
  await user.sees("Import finished");
  const { customers } = await api.customers.list({ workspace });
  expect(Object.fromEntries(customers.map(({ name, unsubscribed }) => [name, unsubscribed]))).toEqual({
    Ann: false,
    Bo: true,
    Cy: true,
  });
  await user.click(user.button("Upload another file"));
  await user.page.getByLabel("Contact list").setInputFiles(file);
  await user.page.getByLabel("Format of Birthday").selectOption("Date, day first");
  await user.click(user.button("Review"));
  await user.sees("0 new, 0 changed, 3 unchanged, 1 rejected");
});

test("a contact import detects a tags column, tags every contact, and offers to email them", async () => {
  const workspace = `tagged-${runId}`;
  const user = await visit(workspace, "customers");
  await user.click(user.link("Import customers"));
  const buffer = Buffer.from('Email,Tags\nann@example.com,"vip, trade"\nann@example.com,new');
  await user.page.getByLabel("Contact list").setInputFiles({ name: "fair.csv", mimeType: "text/csv", buffer });
  await user.page.getByLabel("Tag everyone in this file").fill("fair");
  await row(user, /ann@example.com tags vip.*trade.*new.*fair/).waitFor();

  await user.click(user.button("Review"));
  await user.sees("1 new, 0 changed, 0 unchanged, 0 rejected");
  await user.click(user.button("Import"));
  await user.link("Email everyone tagged “fair”").waitFor();
  const { customers } = await api.customers.list({ workspace });
  expect(customers.map(({ tags }) => tags)).toEqual([["vip", "trade", "new", "fair"]]);
});

test("a contact import in French says that it found no consent column, and lets the user correct its columns", async () => {
  const workspace = `french-${runId}`;
  const user = await visit(workspace, "customers");
  await user.click(user.link("Import customers"));
  const lines = [
    "Prénom;Nom;Courriel;Bureau;Portable;Gazette;Password",
    "Aline;Roux;aline.roux@example.com;01 23 45 67 89;06 12 34 56 78;1;hunter2",
    "Basile;Faure;bfaure@example.com;01 23 45 67 90;;0;hunter3",
  ];
  const buffer = Buffer.from(lines.join("\n"));
  await user.page.getByLabel("Contact list").setInputFiles({ name: "clients.csv", mimeType: "text/csv", buffer });
  await user.sees(/"Password" seems to hold passwords, so it is not imported/);
  await user.page.getByLabel("Phone number column").selectOption("Portable");
  await row(user, /first_name Aline last_name Roux bureau 01 23 45 67 89 phone 06 12 34 56 78 gazette 1$/).waitFor();
  expect(await user.accessibilityViolations()).toEqual([]);

  await user.click(user.button("Review"));
  await user.sees("No consent column was found, and broadcasts need consent, so nobody in the file can get them.");
  await user.click(user.button("Choose a consent column"));
  await user.page.getByLabel("Consent column").selectOption("Gazette=opt-in");
  await row(user, /bfaure@example.com .*No consent unless subscribed/).waitFor();
  await user.click(user.button("Review"));
  await user.click(user.button("Import"));
  await user.sees("Import finished");

  const { customers } = await api.customers.list({ workspace });
  expect(Object.fromEntries(customers.map(({ name, unsubscribed }) => [name, unsubscribed]))).toEqual({
    "Aline Roux": false,
    "Basile Faure": true,
  });
});

test("an enrolment records the file's opt-outs by default", async () => {
  const workspace = `opt-outs-${runId}`;
  await publish(api, webinar, "Kim", workspace);
  const user = await visit(workspace, "customers/enrol");
  await upload(user, Buffer.from("Email,Consent\nann@example.com,no\nbo@example.com,pending\n"));
  await user.click(user.button("Review"));
  await user.click(user.button("Record opt-outs"));
  await user.sees("1 opt-out recorded.");
  expect((await api.customers.list({ workspace })).customers).toMatchObject([
    { identifiers: [{ value: "ann@example.com" }], unsubscribed: true },
  ]);
});
