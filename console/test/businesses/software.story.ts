// A software company connects Stripe and Segment, and reminds people of their trials and their failed payments.
import { expect, test } from "vitest";
import { type Business, openBusiness } from "./support/business";
import { DAY, MINUTE } from "./support/calendar";
import { connectSegment, connectStripe } from "./support/connection";
import { switchOn } from "./support/gallery";
import { expectMessages, type Message } from "./support/outcomes";
import { expectRevenueOf, type Sale, type SendingJourney } from "./support/revenue";
import {
  customerEvent,
  type Invoice,
  invoiceEvent,
  invoiceUrl,
  refundEvents,
  subscriptionEvent,
} from "./support/stripe";

const subjects = {
  "trial ending": /trial ends/,
  "payment failed": /payment didn’t go through/,
  "still unpaid": /still unpaid/,
  "offer of help": /help with your unpaid invoice/,
};

// Trials start on day 0 and last 14 days. Renewals fail on day 5.
const expectedMessages: Message<keyof typeof subjects>[] = [
  // Ada has a card, and is charged $49 when her trial ends.
  [11, "ada", "trial ending"],
  // Bo has no card, and gets another week on day 5. He never pays.
  [18, "bo", "trial ending"],
  // Cleo schedules her cancellation, Dan pays early, and Finn cancels within a minute. They hear nothing.
  // Eve's trial is reported before Stripe says who she is.
  [11, "eve", "trial ending"],
  // Ines gives Stripe her bookkeeper's address, but the trial is hers.
  [11, "ines", "trial ending"],

  // Gro has unsubscribed, but must still be told. Stripe's retry on day 7 fails too, and starts nothing new.
  [5, "gro", "payment failed"],
  [8, "gro", "still unpaid"],
  [12, "gro", "offer of help"],
  // Hal pays $99 on day 7, and is refunded $20 on day 14.
  [5, "hal", "payment failed"],
  // Jo's payment is reported before the failure that preceded it, and Lou's first payment is declined. They owe nothing.
  // Kai has two invoices in yen, of which one is voided on day 7. He pays the other on day 14.
  [5, "kai", "payment failed"],
  [5, "kai", "payment failed"],
  [8, "kai", "still unpaid"],
  [12, "kai", "offer of help"],
  // Mia's invoice is written off on day 7.
  [5, "mia", "payment failed"],
  // Ned is a developer, who pays on day 7 in Stripe's test mode.
  [5, "ned", "payment failed"],
];

// Only a real payment that a message was about is that journey's revenue. So Dan's, Jo's and Ned's are not, and neither is
// the renewal that Mia pays without a reminder.
const expectedRevenue = { "Trial ending": "US$49.00", "Failed payment": "JP¥4,900 and US$79.00" };

const journeys: SendingJourney[] = [
  { name: "trial_ending", title: "Trial ending", subjects: subjects["trial ending"] },
  { name: "failed_payment", title: "Failed payment", subjects: /didn’t go through|unpaid/, isRequired: true },
];

const trialUsers = ["ada", "bo", "cleo", "dan", "eve", "finn", "ines"];
const payingUsers = ["gro", "hal", "jo", "kai", "lou", "mia", "ned"];

const addressOf = (name: string) => `${name}@example.org`;

/** The company's applications, each of which delivers every event twice. */
async function connectApplications(business: Business) {
  const sendToStripeHook = await connectStripe(business);
  const sendToSegment = await connectSegment(business);
  const twice = (send: (event: object) => Promise<void>) => async (events: object[]) => {
    for (const event of [...events, ...events]) await send(event);
  };
  return { stripe: twice(sendToStripeHook), segment: twice(sendToSegment) };
}

test("a software company's trials and failed payments", { tags: ["slow"], timeout: 600_000 }, async () => {
  const company = { name: "Plotline", domain: "plotline.test", address: "8 Quay Street, Leeds", colour: "#4338ca" };
  const business = await openBusiness(company);
  const { calendar, user } = business;
  const { stripe, segment } = await connectApplications(business);
  await switchOn(user, "Trial ending");
  await switchOn(user, "Failed payment");

  const opening = calendar.now();
  const day = (count: number) => opening + count * DAY;
  const trial = (of: string, days = 14) => ({ of, trialEnd: day(days), hasCard: of !== "bo" });
  const invoice = (of: string, number: number, amount: number, details: Partial<Invoice> = {}): Invoice => ({
    of,
    number,
    amount,
    email: addressOf(of),
    createdAt: calendar.now(),
    ...details,
  });

  // Day 0: everyone signs up. Finn and Eve do so in Stripe first.
  let now = calendar.now();
  await stripe([
    subscriptionEvent("deleted", trial("finn"), now, { status: "canceled" }),
    subscriptionEvent("created", trial("finn"), now - MINUTE),
    subscriptionEvent("created", trial("eve"), now),
  ]);
  for (const name of [...trialUsers, ...payingUsers]) {
    const traits = {
      email: addressOf(name),
      firstName: name.toUpperCase(),
      ...(name === "gro" && { unsubscribed: true }),
    };
    await segment([{ type: "identify", userId: `u-${name}`, traits, timestamp: new Date(now).toISOString() }]);
    await stripe([customerEvent("created", name, addressOf(name), now - 2 * MINUTE)]);
  }
  for (const name of trialUsers.filter((one) => !["eve", "finn"].includes(one))) {
    // A trial starts with an invoice for nothing, which Stripe reports as paid.
    const free = invoice(name, 1, 0, { reason: "subscription_create" });
    await stripe([subscriptionEvent("created", trial(name), now), invoiceEvent("paid", free, now)]);
  }

  // Day 5: the trials change, and the renewals fail.
  await calendar.advanceTo(day(5));
  now = calendar.now();
  const becomesActive = [{ status: "active" }, { status: "trialing" }] as const;
  await stripe([
    subscriptionEvent("updated", trial("bo", 21), now, {}, { trial_end: Math.floor(day(14) / 1_000) }),
    subscriptionEvent("updated", trial("cleo"), now, { cancel_at_period_end: true }, { cancel_at_period_end: false }),
    invoiceEvent("paid", invoice("dan", 2, 4_900, { reason: "subscription_update" }), now),
    subscriptionEvent("updated", trial("dan", 5), now - 1_000, ...becomesActive),
    customerEvent("updated", "ines", "bookkeeper@example.org", now, { email: addressOf("ines") }),
  ]);
  const renewals = {
    gro: invoice("gro", 7, 9_900),
    hal: invoice("hal", 7, 9_900),
    jo: invoice("jo", 7, 9_900),
    kaiVoided: invoice("kai", 7, 1_200, { currency: "jpy" }),
    kaiOpen: invoice("kai", 8, 4_900, { currency: "jpy" }),
    lou: invoice("lou", 1, 9_900, { reason: "subscription_create" }),
    mia: invoice("mia", 7, 9_900),
    ned: invoice("ned", 7, 9_900, { isTest: true }),
  };
  await stripe([invoiceEvent("paid", renewals.jo, now)]);
  await stripe(Object.values(renewals).map((renewal) => invoiceEvent("payment_failed", renewal, now - 2 * MINUTE)));

  // Day 7: most of the invoices close.
  await calendar.advanceTo(day(7));
  now = calendar.now();
  await stripe([
    invoiceEvent("payment_failed", renewals.gro, now),
    invoiceEvent("paid", renewals.hal, now),
    invoiceEvent("voided", renewals.kaiVoided, now),
    invoiceEvent("marked_uncollectible", renewals.mia, now),
    invoiceEvent("paid", renewals.ned, now),
    invoiceEvent("paid", invoice("mia", 8, 1_500), now),
  ]);

  // Day 14: Ada is charged, an hour after her trial has ended.
  await calendar.advanceTo(day(14) + 60 * MINUTE);
  now = calendar.now();
  await stripe([
    invoiceEvent("paid", invoice("ada", 2, 4_900), now),
    subscriptionEvent("updated", trial("ada"), day(14), ...becomesActive),
    invoiceEvent("paid", renewals.kaiOpen, now),
    ...refundEvents(renewals.hal, 2_000, now),
  ]);
  await calendar.advanceTo(day(30));

  const emails = expectMessages(business, subjects, expectedMessages);
  const textOf = (...message: Message<keyof typeof subjects>) => emails(...message)[0]?.text;
  expect(textOf(11, "ada", "trial ending")).toMatch(/Hi ADA,.*we’ll charge the payment method/);
  expect(textOf(18, "bo", "trial ending")).not.toMatch(/we’ll charge/);
  expect(textOf(18, "bo", "trial ending")).toMatch(
    new RegExp(`trial ends on \\D*${new Date(day(21)).getUTCDate()}\\b`),
  );
  expect(textOf(5, "hal", "payment failed")).toContain("$99.00");
  expect(textOf(5, "hal", "payment failed")).toContain(invoiceUrl(renewals.hal));
  expect(textOf(8, "kai", "still unpaid")).toMatch(/¥4,900(?!\.)/);

  const renewal = { currency: "USD", isRenewal: true };
  const recovery = { ...renewal, subjectOf: "failed_payment" };
  const sales: Sale[] = [
    { who: "dan", at: day(5), total: 49, currency: "USD", subjectOf: "trial_ending" },
    { who: "jo", at: day(5), total: 99, ...recovery },
    { who: "hal", at: day(7), total: 99, refunded: 20, ...recovery },
    { who: "ned", at: day(7), total: 99, ...recovery, without: "test" },
    { who: "mia", at: day(7), total: 15, ...renewal },
    { who: "ada", at: now, total: 49, ...renewal, subjectOf: "trial_ending" },
    { who: "kai", at: now, total: 4_900, ...recovery, currency: "JPY" },
  ];
  expect(await expectRevenueOf(business, sales, journeys)).toEqual(expectedRevenue);
  expect(user.errors).toEqual([]);
});
