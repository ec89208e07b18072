// A consultancy's awkward situations, each in every order in which its webhooks can arrive.
import { expect, test } from "vitest";
import { openBusiness } from "./support/business";
import { DAY, HOUR, MINUTE } from "./support/calendar";
import { inviteeEvent } from "./support/calendly";
import { connectCalendly, connectZohoBooks, connectZohoCrm } from "./support/connection";
import { switchOn } from "./support/gallery";
import { expectMessages, type Message } from "./support/outcomes";
import { connectPostmarkReplies } from "./support/replies";
import { inEveryOrder } from "./support/shuffle";
import { dealRecord } from "./support/zoho";

const subjects = {
  welcome: /^Welcome aboard/,
  stalled: /^Onboarding has stalled/,
  "day before": /^Reminder: Kick-off/,
  "hour before": /^Kick-off starts at/,
};

test("a consultancy chases nobody who answered, in any order", { tags: ["slow"], timeout: 600_000 }, async () => {
  const company = { name: "Harbour Advisory", domain: "harbour.test", address: "2 Kade, Utrecht", colour: "#0f766e" };
  const business = await openBusiness(company);
  const { calendar, user } = business;
  const crm = await connectZohoCrm(business);
  await connectZohoBooks(business);
  const calendly = await connectCalendly(business);
  const reply = await connectPostmarkReplies(business);
  await switchOn(user, "Onboarding after a won deal", { choose: [/^Stop, and leave it/] });
  await switchOn(user, "Appointment reminder");

  const start = calendar.now() - 10 * MINUTE;
  const meeting = { name: "A Client", timeZone: "Europe/Amsterdam", start: start + 3 * DAY + 3 * HOUR };
  const invitee = (type: "created" | "canceled", id: string, name: string, minute: number) => () =>
    calendly(inviteeEvent(type, { ...meeting, id, email: `${name}@example.org` }, start + minute * MINUTE));

  // The host corrects Ada's address, and she then cancels. Bo keeps his booking.
  await inEveryOrder("ada", (name) => [
    invitee("created", name, `${name}.typo`, 0),
    invitee("canceled", name, name, 1),
  ]);
  await invitee("created", "bo", "bo", 0)();

  const clients = ["cleo0", "cleo1", "dan"];
  for (const [index, name] of clients.entries()) {
    const contact = { number: index + 1, firstName: name, email: `${name}@example.org` };
    await crm("Deal won", dealRecord(contact, 900, "sam@harbour.test", calendar.now()));
  }
  await calendar.settle();

  // Cleo's team mailbox answers automatically, and a colleague answers for her. Dan has only the automatic answer.
  const automatic = (name: string) => () =>
    reply(`${name}@example.org`, { "Auto-Submitted": "auto-replied" }, `${name}.team@example.org`);
  const colleague = (name: string) => () => reply(`${name}@example.org`, {}, `${name}.colleague@example.org`);
  await inEveryOrder("cleo", (name) => [automatic(name), colleague(name)]);
  await automatic("dan")();

  await calendar.advanceTo(start + 15 * DAY);
  expectMessages(business, subjects, [
    ...clients.map((name): Message<keyof typeof subjects> => [0, name, "welcome"]),
    [2, "bo", "day before"],
    [3, "bo", "hour before"],
    [14, "sam", "stalled"],
  ]);
  expect(user.errors).toEqual([]);
});
