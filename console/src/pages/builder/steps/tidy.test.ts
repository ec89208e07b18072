import { expect, test } from "vitest";
import { applyChanges, parseJourney, parsePlainValue } from "../../../document";
import { findStep } from "../../../document/steps/flow";
import { readSteps } from "../../../document/steps/read";
import { emptyVocabulary } from "../../../document/wording/sentences";
import type { Edit } from "../edits";
import { insertAtGap } from "./at-gap";
import { waitStep } from "./kinds";
import { deleteFlowStep } from "./remove";

const text = `journey: j
goal: { stage: sent }
entry: [{ on: a }]
stages:
  - stage: sent
    enter:
      - email: { template: first }
      - email: { template: second, only_in_stage: true }
    transitions:
      - { to: done, on: email.clicked, where: 'signal.data.journey == "j" && signal.data.place.startsWith("stage/sent/")' }
  - { stage: done, end: neutral }
`;

function edited(edit: Edit | undefined) {
  const { changes = [], notice } = edit?.(text) ?? {};
  return { value: parsePlainValue(applyChanges(text, changes)), notice };
}

test("deleting the wait after a message that is tied to its stage does not cancel the message", () => {
  const reading = parseJourney(text);
  const flow = "journey" in reading ? readSteps(reading.journey).flow : undefined;
  const wait = flow && findStep(flow, ["stages", 0, "transitions"]);
  const { value, notice } = edited(wait && deleteFlowStep(wait, { vocabulary: emptyVocabulary, root: null }));
  expect(value).toHaveProperty(["stages", 0, "enter", 1], { email: { template: "second" } });
  expect(notice).toMatch(/sent even if the customer has moved on/);
});

test("a wait between two emails of a stage leaves its ID with the second, so that nobody who is migrated gets one twice", () => {
  const { value } = edited(insertAtGap(waitStep, { at: "stage", stage: "sent", index: 1 }, []));
  expect(value).toMatchObject({
    goal: { stage: "email_1" },
    stages: [
      { stage: "email_1", enter: [{ email: { template: "first" } }], transitions: [{ to: "sent", after: "" }] },
      {
        stage: "sent",
        enter: [{ email: { template: "second", only_in_stage: true } }],
        transitions: [{ where: expect.stringMatching(/stage\/sent\/.*\|\|.*stage\/email_1\//) }],
      },
      { stage: "done" },
    ],
  });
});

test("deleting a wait unties only its own stage's message", () => {
  const source = `journey: j
entry: [{ on: a }]
stages:
  - stage: passed
    enter: [{ email: { template: never, only_in_stage: true } }]
    transitions: [{ to: sent, otherwise: true }]
  - stage: sent
    enter: [{ email: { template: kept, only_in_stage: true } }]
    transitions: [{ to: done, after: 1d }]
  - { stage: done, end: neutral }
`;
  const reading = parseJourney(source);
  const flow = "journey" in reading ? readSteps(reading.journey).flow : undefined;
  const wait = flow && findStep(flow, ["stages", 1, "transitions"]);
  const edit = wait && deleteFlowStep(wait, { vocabulary: emptyVocabulary, root: parsePlainValue(source) });

  const result = applyChanges(source, edit?.(source).changes ?? []);
  expect(result).toContain("{ template: never, only_in_stage: true }");
  expect(result).toContain("{ template: kept }");
});
