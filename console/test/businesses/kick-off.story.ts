// A consultancy schedules kick-offs in its own project tool, and puts them in its clients' calendars.
import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { expect, test } from "vitest";
import { Meanings } from "../../src/api/signals/meanings";
import { openBusiness, workspace } from "./support/business";
import { DAY, HOUR } from "./support/calendar";
import { switchOn } from "./support/gallery";
import { expectMessages, type Message } from "./support/outcomes";

const meanings = `signals:
  - type: projects.kickoff.scheduled
    means:
      appointment.booked:
        { booking: signal.data.project, title: signal.data.title, start: timestamp(signal.data.at), location: signal.data.room }
  - { type: projects.kickoff.cancelled, means: { appointment.cancelled: { booking: signal.data.project } } }
`;

const subjects = {
  invitation: /^Confirmed: Kick-off/,
  update: /^Updated: Kick-off/,
  cancellation: /^Cancelled: Kick-off/,
  "day before": /^Reminder: Kick-off/,
  "hour before": /^Kick-off starts at/,
};

const expectedMessages: Message<keyof typeof subjects>[] = [
  // Ada's kick-off moves from day 3 to day 5.
  [0, "ada", "invitation"],
  [1, "ada", "update"],
  [4, "ada", "day before"],
  [5, "ada", "hour before"],
  // Bo's is saved again without a change, and then cancelled.
  [0, "bo", "invitation"],
  [1, "bo", "cancellation"],
];

const property = (calendar: string, name: string) => new RegExp(`^${name}:(.*?)\r?$`, "m").exec(calendar)?.[1];
const asCalendarTime = (time: number) => new Date(time).toISOString().replaceAll(/[-:]|\.000/g, "");

test("a consultancy's kick-off invitations", { tags: ["slow"], timeout: 300_000 }, async () => {
  const company = { name: "Harbour Advisory", domain: "harbour.test", address: "2 Kade, Utrecht", colour: "#0f766e" };
  const business = await openBusiness(company);
  const { calendar, server, user } = business;
  const transport = createGrpcWebTransport({ baseUrl: server.url });
  await createClient(Meanings, transport).put({ workspace, text: meanings, actor: "Kim" });
  await switchOn(user, "Appointment reminder", { choose: ["2 hours"] });

  const opening = calendar.now();
  const meetingOn = (day: number) => Math.ceil((opening + day * DAY) / HOUR) * HOUR + 3 * HOUR;
  const report = async (change: string, client: string, day: number) => {
    const data = { project: client, title: "Kick-off", at: new Date(meetingOn(day)).toISOString(), room: "2 Kade" };
    const signal = {
      id: crypto.randomUUID(),
      source: "projects",
      type: `projects.kickoff.${change}`,
      identifiers: [{ name: "email", value: `${client}@example.org` }],
      data: new TextEncoder().encode(JSON.stringify(data)),
    };
    await server.api.signals.send({ workspace, signal });
    await calendar.settle();
  };

  await report("scheduled", "ada", 3);
  await report("scheduled", "bo", 3);
  await calendar.advanceTo(opening + DAY);
  await report("scheduled", "ada", 5);
  await report("scheduled", "bo", 3);
  await report("cancelled", "bo", 3);
  await calendar.advanceTo(opening + 7 * DAY);

  const emails = expectMessages(business, subjects, expectedMessages);
  const entry = (...message: Message<keyof typeof subjects>) => {
    const text = emails(...message)[0]?.calendar ?? "";
    const [uid, method, starts, ends] = ["UID", "METHOD", "DTSTART", "DTEND"].map((name) => property(text, name));
    return { uid, method, starts, ends };
  };
  const period = (day: number) => ({
    starts: asCalendarTime(meetingOn(day)),
    ends: asCalendarTime(meetingOn(day) + 2 * HOUR),
  });
  const adas = entry(0, "ada", "invitation");
  const bos = entry(0, "bo", "invitation");
  expect(adas).toMatchObject({ method: "REQUEST", ...period(3) });
  expect(adas.uid).not.toBe(bos.uid);
  expect(entry(1, "ada", "update")).toEqual({ ...adas, ...period(5) });
  expect(entry(1, "bo", "cancellation")).toEqual({ ...bos, method: "CANCEL" });
  expect(user.errors).toEqual([]);
});
