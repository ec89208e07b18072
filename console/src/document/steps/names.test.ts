import { expect, test } from "vitest";
import { journeyFromJson } from "../model";
import type { Value } from "../nodes";
import { emptyVocabulary } from "../wording/vocabulary";
import { withStageNames } from "./names";

const vocabulary = { ...emptyVocabulary, subjects: new Map([["tips", "Pro tips"]]) };
const wait = { transitions: [{ to: "done", after: "2d" }] };
const email = (fields: Record<string, string>) => ({
  enter: [{ email: { to: "{{ customer.email }}", ...fields } }],
  ...wait,
});

function titles(...stages: Record<string, Value>[]) {
  const all = stages.map((stage, index) => ({ stage: `s${index}`, ...stage }));
  const journey = journeyFromJson(
    JSON.stringify({ journey: "j", stages: [...all, { stage: "done", end: "neutral" }] }),
  );
  return (
    journey &&
    withStageNames(journey, vocabulary)
      .stages.slice(0, -1)
      .map(({ title }) => title)
  );
}

test("a stage that the builder numbered is named after its first card", () => {
  const branch: Record<string, Value> = {
    transitions: [
      { to: "done", when: 'customer.plan == "pro"' },
      { to: "done", otherwise: true },
    ],
  };
  expect(
    titles(
      { title: "Wait 2", ...wait },
      { title: "Email 2", ...email({ template: "tips" }) },
      { title: "Email 2 copy", ...email({ subject: "Hello" }) },
      { title: "Branch 1", ...branch },
      { stage: "wait_3", ...wait },
    ),
  ).toEqual(["Wait 2 days", "Pro tips", "Hello", "Is their plan pro?", "Wait 2 days (2)"]);
});

test("a name that the author typed stays, as does that of an email that is not written yet", () =>
  expect(
    titles(
      { title: "Reminder 2", ...email({ template: "tips" }) },
      { stage: "cooling_off", ...wait },
      { title: "Email 3", ...email({}) },
    ),
  ).toEqual(["Reminder 2", "Cooling off", "Email 3"]));
