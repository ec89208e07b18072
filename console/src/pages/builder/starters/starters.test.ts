import { expect, test } from "vitest";
import { parsePlainValue } from "../../../document";
import { journeyEmails } from "../../../document/emails";
import { starterEmails } from "../../../email/designs/starter-emails";
import { starters } from "./starters";

test("the starter journeys send exactly the starter emails", () => {
  const sent = starters.flatMap(({ text }) => journeyEmails(parsePlainValue(text) ?? null));
  expect(new Set(sent.map(({ template }) => template))).toEqual(new Set(starterEmails.keys()));
});
