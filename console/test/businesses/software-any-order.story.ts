// A software company's awkward situations, each in every order in which Stripe's webhooks can arrive.
import { expect, test } from "vitest";
import { button } from "../support/canvas";
import { openBusiness, workspace } from "./support/business";
import { DAY, MINUTE } from "./support/calendar";
import { connectStripe } from "./support/connection";
import { switchOn } from "./support/gallery";
import { expectMessages, type Message } from "./support/outcomes";
import { inEveryOrder } from "./support/shuffle";
import { customerEvent, invoiceEvent, sessionEvent, subscriptionEvent } from "./support/stripe";

const subjects = {
  "trial ending": /trial ends/,
  "payment failed": /payment didn’t go through/,
  "still unpaid": /still unpaid/,
  receipt: /^Your receipt/,
};

/** Max has two customers in Stripe, and the second has his subscription. */
const customersExport = {
  name: "unified_customers.csv",
  mimeType: "text/csv",
  buffer: Buffer.from(
    "id,Email,Created (UTC)\ncus_maxold,max@example.org,2025-01-05 10:00\ncus_max,max@example.org,2026-01-05 10:00\n",
  ),
};

test("a software company chases nobody who cancelled, in any order", { tags: ["slow"], timeout: 600_000 }, async () => {
  const company = { name: "Plotline", domain: "plotline.test", address: "8 Quay Street, Leeds", colour: "#4338ca" };
  const business = await openBusiness(company);
  const { calendar, server, user } = business;
  const stripe = await connectStripe(business);
  await user.link("Import customers").click();
  await user.page.getByLabel("Contact list").setInputFiles(customersExport);
  await button(user.page, "Review").click();
  await button(user.page, "Import").click();
  await user.sees("Import finished");
  for (const title of ["Trial ending", "Failed payment", "Receipt"]) await switchOn(user, title);

  const start = calendar.now() - 10 * MINUTE;
  const at = (minute: number) => start + minute * MINUTE;
  const send = (event: object) => () => stripe(event);
  const invoice = (of: string) => ({ of, number: 1, amount: 4_900, email: `${of}@example.org`, createdAt: start });
  const failure = (of: string) => send(invoiceEvent("payment_failed", invoice(of), at(2)));
  const signUp = (of: string) => send(customerEvent("created", of, `${of}@example.org`, at(0)));
  const endedTrial = (of: string, hasCard: boolean) =>
    send(subscriptionEvent("created", { of, trialEnd: at(1), hasCard }, at(0)));
  const end = (of: string, minute: number) =>
    send(subscriptionEvent("deleted", { of, trialEnd: at(0), hasCard: true }, at(minute), { status: "canceled" }));

  // Ola's subscription ends after her payment failed, Pia's just before, and Quinn's trial lapses without a card.
  const spared = [
    ...(await inEveryOrder("ola", (name) => [signUp(name), failure(name), end(name, 3)])),
    ...(await inEveryOrder("pia", (name) => [signUp(name), failure(name), end(name, 1)])),
    ...(await inEveryOrder("quinn", (name) => [signUp(name), endedTrial(name, false), failure(name)])),
  ];
  // Raj's card is declined at the end of his trial.
  const declined = await inEveryOrder("raj", (name) => [endedTrial(name, true), failure(name)]);

  // Sue's subscription is to be cancelled in a year, and so is Max's, whom only the export names.
  const distant = { cancel_at: Math.floor((start + 365 * DAY) / 1_000) };
  const trial = (of: string) =>
    send(subscriptionEvent("created", { of, trialEnd: at(30) + 5 * DAY, hasCard: true }, at(1), distant));
  const trialUsers = [...(await inEveryOrder("sue", (name) => [signUp(name), trial(name)])), "max"];
  await trial("max")();

  // Tom pays by card, Uma's bank debit succeeds later, and Vic's never does. Wes's invoice is for nothing.
  await stripe(sessionEvent("completed", "tom", true, at(1)));
  const debited = await inEveryOrder("uma", (name) => [
    send(sessionEvent("completed", name, false, at(1))),
    send(sessionEvent("async_payment_succeeded", name, true, at(2))),
  ]);
  await stripe(sessionEvent("completed", "vic", false, at(1)));
  await stripe(invoiceEvent("paid", { ...invoice("wes"), amount: 0 }, at(1)));

  await calendar.advanceTo(start + 4 * DAY);
  const toEach = (names: string[], day: number, kind: keyof typeof subjects) =>
    names.map((name): Message<keyof typeof subjects> => [day, name, kind]);
  expectMessages(business, subjects, [
    ...toEach(declined, 0, "payment failed"),
    ...toEach(declined, 3, "still unpaid"),
    ...toEach(trialUsers, 2, "trial ending"),
    ...toEach(["tom", ...debited], 0, "receipt"),
  ]);

  // Only invoices that failed count, on the journey's page and on Home.
  const failures = spared.length + declined.length;
  const report = await server.api.journeys.report({ workspace, journey: "failed_payment" });
  expect(report.started).toBe(BigInt(failures));
  await user.open(`/w/${workspace}/journeys/failed_payment`);
  await user.page.getByText(`${failures} entered`).waitFor();
  await user.open(`/w/${workspace}/#period=30d`);
  const row = user.page.getByRole("table", { name: "Journeys" }).getByRole("row", { name: "Failed payment" });
  await expect.poll(() => row.locator('td[data-label="Entered"]').innerText()).toMatch(new RegExp(`^${failures}\\b`));
  expect(user.errors).toEqual([]);
});
