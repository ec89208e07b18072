import { expect, test } from "vitest";
import { journeyEmails } from "./emails";
import { parsePlainValue } from "./index";

const journey = `
variables: { topic: { from: signal.data.title } }
stages:
  - stage: invited
    enter: [{ email: { template: invite, with: { seats: 3, price: "{{ signal.data.price }}" } } }, { log: x }]
    repeat: { every: 1d, do: [{ email: { subject: Soon, text: x } }] }
    leave: [{ email: { subject: Soon, text: x } }]
`;

test("a journey's emails are listed once each, with the values that are known in advance", () => {
  const emails = journeyEmails(parsePlainValue(journey) ?? null, { title: "Ferns" });
  expect(emails.map(({ template, subject, vars }) => [template || subject, vars])).toEqual([
    ["invite", { topic: "Ferns", seats: 3 }],
    ["Soon", { topic: "Ferns" }],
  ]);
});

test("an email to the owner or an internal one is for staff", () => {
  const enter = [{ to: "owner" }, { to: "sales@fern.test", internal: true }, { to: "{{ customer.email }}" }].map(
    (recipient, index) => ({ email: { ...recipient, template: `email_${index}` } }),
  );
  const emails = journeyEmails(parsePlainValue(JSON.stringify({ stages: [{ stage: "won", enter }] })) ?? null);
  expect(emails.map(({ isForStaff }) => isForStaff)).toEqual([true, true, undefined]);
});
