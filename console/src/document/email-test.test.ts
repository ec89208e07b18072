import { expect, test } from "vitest";
import { parseJourney } from ".";
import { readEmailActivities } from "./email-activity";
import { emailVersionLetter } from "./email-test";
import { readSteps } from "./steps/read";

const reading = parseJourney(`journey: j
entry: [{ on: a.b }]
variables:
  clicked__hello: { on: email.clicked, from: 'signal.data.template in ["hello_b", "hello"] ? true : {}.unchanged' }
stages:
  - stage: s
    enter:
      - email: { template: one, ab_test: t }
      - email: { template: two, ab_test: t }
      - email: { template: alone, ab_test: old }
    end: neutral
`);
if (!("journey" in reading)) throw new Error("the journey of the test is wrong");

test("the versions of an email stand side by side, with no gap between them", () => {
  const items = readSteps(reading.journey).flow?.items ?? [];
  expect(items.map(({ kind }) => kind)).toEqual(["trigger", "gap", "fork", "gap", "action", "gap", "end"]);
  expect(items[2]).toMatchObject({ branches: [{ rejoins: true }, { rejoins: true }] });
  expect(items[3]).toMatchObject({ gap: { index: 2 } });

  const letters = [0, 1, 2].map((index) => emailVersionLetter(reading.value, ["stages", 0, "enter", index]));
  expect(letters).toEqual(["A", "B", undefined]);
});

test("after a test, a condition on its email reads as one on the version that was kept", () => {
  const activity = readEmailActivities(reading.value).get("clicked__hello");
  expect(activity).toEqual({ signal: "email.clicked", template: "hello_b" });
});
