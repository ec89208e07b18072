// A consultancy connects Zoho CRM, Books and Desk and Calendly, onboards its new clients and reminds them of meetings.
import { expect, test } from "vitest";
import { saveScreenshot } from "../support/screens";
import { type Business, openBusiness, workspace } from "./support/business";
import { DAY, HOUR, MINUTE } from "./support/calendar";
import { type Booking, inviteeEvent } from "./support/calendly";
import { connectCalendly, connectZohoBooks, connectZohoCrm, connectZohoDesk } from "./support/connection";
import { switchOn } from "./support/gallery";
import { expectMessages, type Message } from "./support/outcomes";
import { connectPostmarkReplies } from "./support/replies";
import { expectRevenueOf, type Sale } from "./support/revenue";
import {
  contactRecord,
  dealRecord,
  type InvoiceDetails,
  invoicePayload,
  type Person,
  ticketEvent,
} from "./support/zoho";

const subjects = {
  welcome: /^Welcome aboard/,
  "check-in": /^How is it going/,
  stalled: /^Onboarding has stalled/,
  "day before": /^Reminder: Kick-off/,
  "hour before": /^Kick-off starts at/,
};

// Six deals are won on day 0. Onboarding is complete once the client has paid and their set-up ticket is solved.
const expectedMessages: Message<keyof typeof subjects>[] = [
  // Ada pays on day 1, when her deal is also marked as won again. Her ticket is solved on day 5.
  [0, "ada", "welcome"],
  [7, "ada", "check-in"],
  // Bo's ticket is solved on day 1, which is reported before it was opened. He pays on day 5.
  [0, "bo", "welcome"],
  [7, "bo", "check-in"],
  // Cleo's bookkeeper pays, so her own activity is incomplete. Sam owns her deal, and the bookkeeper hears nothing.
  [0, "cleo", "welcome"],
  [14, "sam", "stalled"],
  // Dan does nothing until day 16. Tess owns his deal.
  [0, "dan", "welcome"],
  [14, "tess", "stalled"],
  [18, "dan", "check-in"],
  // Eve opts out in the CRM on day 1, and completes her onboarding on day 5. Her meeting's reminders still reach her.
  [0, "eve", "welcome"],
  [7, "eve", "day before"],
  [8, "eve", "hour before"],
  // Jon replies to his welcome on day 1, so Sam hears nothing when he stalls. Dan's out-of-office answer stops nothing.
  [0, "jon", "welcome"],

  // Finn, in Tokyo, books two meetings.
  [2, "finn", "day before"],
  [3, "finn", "hour before"],
  [7, "finn", "day before"],
  [8, "finn", "hour before"],
  // Gro, in New York, moves hers from day 3 to day 8. The new booking is reported before the cancellation.
  [7, "gro", "day before"],
  [8, "gro", "hour before"],
  // Hal's cancellation is reported before his booking, and Ines cancels on day 1. They hear nothing.
];

// Ada (€4,800) and Jon (US$900) pay the day after their welcome. Ada's retainer renews by itself, and her duplicate invoice is
// voided. Bo, Dan and Eve pay more than five days after their last email, and nothing connects Cleo to her bookkeeper.
const expectedRevenue = { "Onboarding after a won deal": "US$900.00 and €4,800.00" };

const onboarding = {
  name: "onboarding",
  title: "Onboarding after a won deal",
  subjects: /^Welcome aboard|^How is it going/,
};

const person = (number: number, firstName: string): Person => ({
  number,
  firstName,
  email: `${firstName.toLowerCase()}@example.org`,
});
const ada = person(1, "Ada");
const bo = person(2, "Bo");
const cleo = person(3, "Cleo");
const dan = person(4, "Dan");
const eve = person(5, "Eve");
const jon = person(7, "Jon");
const bookkeeper = person(6, "Accounts");

/** Makes an application deliver every event twice. */
const twice =
  <Event extends unknown[]>(send: (...event: Event) => Promise<void>) =>
  async (...event: Event) => {
    await send(...event);
    await send(...event);
  };

async function connectApplications(business: Business) {
  return {
    crm: twice(await connectZohoCrm(business)),
    books: twice(await connectZohoBooks(business)),
    desk: twice(await connectZohoDesk(business)),
    calendly: twice(await connectCalendly(business)),
    reply: twice(await connectPostmarkReplies(business)),
  };
}

/** Matches a whole hour in a time zone, on a clock of 12 or 24 hours. */
function hourPattern(time: number, timeZone: string) {
  const hour = Number(new Date(time).toLocaleString("en-GB", { timeZone, hour: "numeric", hourCycle: "h23" }));
  return new RegExp(`\\b(0?${hour}:00$|${hour % 12 || 12}:00\\s${hour < 12 ? "AM" : "PM"}$)`, "i");
}

test("a consultancy's onboarding and appointments", { tags: ["slow"], timeout: 600_000 }, async () => {
  const company = {
    name: "Harbour Advisory",
    domain: "harbour.test",
    address: "2 Kade, Utrecht",
    colour: "#0f766e",
  };
  const business = await openBusiness(company);
  const { calendar, user } = business;
  const { crm, books, desk, calendly, reply } = await connectApplications(business);
  await switchOn(user, "Onboarding after a won deal", { choose: [/^Stop, and leave it/] });
  await switchOn(user, "Appointment reminder");

  const opening = calendar.now();
  const day = (count: number) => opening + count * DAY;
  const meetingOn = (count: number) => Math.ceil(day(count) / HOUR) * HOUR + 3 * HOUR;
  const booking = (name: string, count: number, timeZone = "Europe/Amsterdam"): Booking => ({
    id: `${name}${count}`,
    email: `${name.toLowerCase()}@example.org`,
    name: `${name} Client`,
    timeZone,
    start: meetingOn(count),
  });
  const win = (contact: Person, amount: number, owner = "sam") =>
    crm("Deal won", dealRecord(contact, amount, `${owner}@harbour.test`, calendar.now()));
  const sales: Sale[] = [];
  const pay = async (payer: Person, total: number, details: InvoiceDetails & { isVoided?: boolean } = {}) => {
    const { currency = "EUR", isRenewal, isVoided } = details;
    const at = calendar.now();
    await books(invoicePayload(payer, "sent", total, at - MINUTE, details));
    await books(invoicePayload(payer, "paid", total, at, details));
    if (isVoided) await books(invoicePayload(payer, "void", total, calendar.now(), details));
    const who = payer.firstName.toLowerCase();
    sales.push({ who, at, total, currency, isRenewal, without: isVoided ? "cancelled" : undefined });
  };
  const solveTicket = async (author: Person) => {
    await desk(ticketEvent(author, "Open", calendar.now() - MINUTE));
    await desk(ticketEvent(author, "Closed", calendar.now()));
  };

  // Day 0
  await win(ada, 4_800);
  await win(bo, 2_400);
  await win(cleo, 3_000);
  await win(dan, 1_200, "tess");
  await win(eve, 600);
  await win(jon, 900);
  await calendly(inviteeEvent("created", booking("Finn", 3, "Asia/Tokyo"), calendar.now()));
  await calendly(inviteeEvent("created", booking("Finn", 8, "Asia/Tokyo"), calendar.now()));
  await calendly(inviteeEvent("created", booking("Gro", 3, "America/New_York"), calendar.now()));
  await calendly(inviteeEvent("canceled", booking("Hal", 3), calendar.now()));
  await calendly(inviteeEvent("created", booking("Hal", 3), calendar.now() - MINUTE));
  await calendly(inviteeEvent("created", booking("Ines", 3), calendar.now()));

  await calendar.advanceTo(day(1));
  await pay(ada, 4_800);
  await pay(ada, 4_800, { sequence: 1, isVoided: true });
  await pay(ada, 250, { sequence: 2, isRenewal: true });
  await win(ada, 4_800);
  await desk(ticketEvent(bo, "Closed", calendar.now()));
  await desk(ticketEvent(bo, "Open", calendar.now() - MINUTE));
  await pay(bookkeeper, 3_000);
  await reply(jon.email);
  await pay(jon, 900, { currency: "USD" });
  await reply(dan.email, { "Auto-Submitted": "auto-replied" });
  await solveTicket(cleo);
  await crm("Contact changed", contactRecord(eve, true, calendar.now()));
  await calendly(inviteeEvent("created", booking("Gro", 8, "America/New_York"), calendar.now()));
  await calendly(inviteeEvent("canceled", booking("Gro", 3, "America/New_York"), calendar.now() - 1_000, true));
  await calendly(inviteeEvent("canceled", booking("Ines", 3), calendar.now()));

  await calendar.advanceTo(day(5) + HOUR);
  await solveTicket(ada);
  await pay(bo, 2_400);
  await pay(eve, 600);
  await solveTicket(eve);
  await calendly(inviteeEvent("created", booking("Eve", 8), calendar.now()));

  await calendar.advanceTo(day(16));
  await solveTicket(dan);
  await pay(dan, 1_200);
  await calendar.advanceTo(day(25));

  const emails = expectMessages(business, subjects, expectedMessages);
  expect(emails(0, "ada", "welcome")[0]?.text).toContain("Hi Ada,");
  const [stalled] = emails(14, "sam", "stalled");
  expect(stalled?.text).toMatch(/no payment has been recorded in Zoho Books.*a ticket of theirs has been solved/);
  expect(stalled?.text).toContain("only the activity of the deal’s contact, cleo@example.org");
  expect(emails(2, "finn", "day before")[0]?.subject).toMatch(hourPattern(meetingOn(3), "Asia/Tokyo"));
  const [moved] = emails(8, "gro", "hour before");
  expect(moved?.subject).toMatch(hourPattern(meetingOn(8), "America/New_York"));
  expect(moved?.text).toContain("https://zoom.example/j/Gro8");
  // Calendly sends its own invitations, and unsubscribing would not stop a reminder.
  expect(business.inbox().filter((email) => email.calendar !== "")).toEqual([]);
  expect(moved?.text).not.toContain("Unsubscribe");

  expect(await expectRevenueOf(business, sales, [onboarding])).toEqual(expectedRevenue);
  await user.open(`/w/${workspace}/customers#email=${jon.email}`);
  await user.page.getByText(/^Replied: “Re: Welcome aboard/).waitFor();
  await saveScreenshot(user, "customer-with-reply");
  expect(user.errors).toEqual([]);
});
