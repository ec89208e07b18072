// Compares what a business expects with its relay's inbox and its pages.
import { expect } from "vitest";
import { type Business, workspace } from "./business";
import { DAY } from "./calendar";
import type { Email } from "./inbox";

/** A message that must be sent on this day of the business, to the person whose address starts with this name. */
export type Message<Kind extends string> = readonly [day: number, to: string, kind: Kind];

const describe = ([day, to, kind]: Message<string>) => `${to}, day ${String(day).padStart(2, "0")}: ${kind}`;

/** Checks that the relay has got exactly these messages. `subjects` recognises each kind. Returns a way to read them. */
export function expectMessages<Kind extends string>(
  { calendar, inbox }: Business,
  subjects: Record<Kind, RegExp>,
  expected: readonly Message<Kind>[],
) {
  const kinds = Object.entries<RegExp>(subjects);
  const received = inbox().map((email) => {
    const day = Math.floor((email.at - calendar.start) / DAY);
    const kind = kinds.find(([, subject]) => subject.test(email.subject))?.[0] ?? email.subject;
    return { email, description: describe([day, email.to.replace(/@.*/, ""), kind]) };
  });
  expect(received.map(({ description }) => description).toSorted()).toEqual(expected.map(describe).toSorted());

  /** The emails that fit, with their text on one line. */
  return (...message: Message<Kind>): Email[] =>
    received
      .filter(({ description }) => description === describe(message))
      .map(({ email }) => Object.assign(email, { text: email.text.replaceAll(/\s+/g, " ") }));
}

/** The revenue on a journey's page, as in "€40.00 from 2 orders, after refunds". */
export async function revenueOnPage({ user }: Business, journey: string): Promise<string> {
  await user.open(`/w/${workspace}/journeys/${journey}`);
  const figure = user.page
    .getByRole("term")
    .filter({ hasText: /^Revenue$/ })
    .first();
  const text = await figure.locator("xpath=following-sibling::dd[1]").innerText();
  return text.replaceAll(/\s+/g, " ");
}
