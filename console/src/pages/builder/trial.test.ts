import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parsePlainValue } from "../../document";
import {
  acceptActualResults,
  acceptAllActualResults,
  parseJourneyTests,
  withStageRenamed,
  withStartTime,
  withStep,
  withJourneyTest,
  withoutStep,
  withoutJourneyTest,
  formatJourneyDuration,
} from "./trial";

const example = (name: string) => readFileSync(new URL(`../../../../examples/colour/${name}`, import.meta.url), "utf8");
const colourTests = example("colour.test.yaml");
const journey = parsePlainValue(example("journey.yaml")) ?? null;

test("adding test customers and steps produces the expected test file", () => {
  let text = withJourneyTest("", journey, new Date("2026-12-27T10:15:42Z"));
  text = withStep(text, 0, { signal: "web.form.submitted", data: { form: "loan" } });
  text = withStep(text, 0, { after: "3d" });
  text = withStartTime(withJourneyTest(text, journey), 1, new Date("2027-01-02T08:00Z"));
  text = withStep(text, 1, { after: "1d" });
  expect(parseJourneyTests(text)).toEqual([
    {
      name: "ada",
      start: "2026-12-27T10:15:00Z",
      customer: { application_id: "test-1", email: "ada@example.com" },
      steps: [{ signal: "web.form.submitted", data: { form: "loan" } }, { after: "3d" }],
    },
    {
      name: "bo",
      start: "2027-01-02T08:00:00Z",
      customer: { application_id: "test-2", email: "bo@example.com" },
      steps: [{ after: "1d" }],
    },
  ]);
  expect(parseJourneyTests(withoutStep(withoutStep(text, 0, 1), 0, 0))?.[0]?.steps).toEqual([]);
  expect(parseJourneyTests(withoutJourneyTest(text, 0))?.map(({ name }) => name)).toEqual(["bo"]);
  expect(withoutJourneyTest(withJourneyTest("", null), 0)).toBe("");
  expect(parseJourneyTests("tests: [")).toBeUndefined();
});

test("accepting actual results updates the expectations and no other lines", () => {
  const found = colourTests.replace("receipt: recorded, stage: live", "receipt: moved, stage: disbursed");
  const after = acceptActualResults(colourTests, found, 0);
  const a = colourTests.split("\n");
  const b = after.split("\n");
  expect(b.filter((line) => !a.includes(line))).toEqual(["        expect: { receipt: moved, stage: disbursed }"]);
  expect(a[0]).toMatch(/^# Run it with/);
  expect(b[0]).toBe(a[0]);
  expect(acceptActualResults(colourTests, colourTests, 2)).toBe(colourTests);
});

test("renaming a stage updates the journey's tests", () => {
  const renamed = withStageRenamed(colourTests, "live", "active");
  expect(renamed).toBe(colourTests.replaceAll(/(stage|override): live/g, "$1: active"));
  expect(renamed).not.toBe(colourTests);
});

test("durations are formatted in journey syntax", () => {
  const second = 1_000_000n;
  expect(formatJourneyDuration(3n * 86_400n * second)).toBe("3d");
  expect(formatJourneyDuration(90n * 60n * second + 1n)).toBe("1h30m1s");
  expect(formatJourneyDuration(0n)).toBe("0s");
});

test("accepting the results of several tests leaves the others alone", () => {
  const expecting = (...stages: string[]) =>
    `tests:\n${stages.map((stage) => `  - { test: a, steps: [{ after: 1d, expect: { stage: ${stage} } }] }\n`).join("")}`;
  const accepted = acceptAllActualResults(expecting("old", "old", "old"), expecting("new", "new", "new"), [0, 2]);
  expect(accepted).toBe(expecting("new", "old", "new"));
});
