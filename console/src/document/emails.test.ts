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
