import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { plain } from "../../document";
import {
  expecting,
  trialsOf,
  withStageRenamed,
  withStart,
  withStep,
  withTrial,
  withoutStep,
  withoutTrial,
  written,
} from "./trial";

const example = (name: string) => readFileSync(new URL(`../../../../examples/colour/${name}`, import.meta.url), "utf8");
const colour = example("colour.test.yaml");
const journey = plain(example("journey.yaml")) ?? null;

test("a test file is written step by step", () => {
  let text = withTrial("", journey, new Date("2026-12-27T10:15:42Z"));
  text = withStep(text, 0, { signal: "web.form.submitted", data: { form: "loan" } });
  text = withStep(text, 0, { after: "3d" });
  text = withStart(withTrial(text, journey), 1, new Date("2027-01-02T08:00Z"));
  text = withStep(text, 1, { after: "1d" });
  expect(trialsOf(text)).toEqual([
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
  expect(trialsOf(withoutStep(withoutStep(text, 0, 1), 0, 0))?.[0]?.steps).toEqual([]);
  expect(trialsOf(withoutTrial(text, 0))?.map(({ name }) => name)).toEqual(["bo"]);
  expect(withoutTrial(withTrial("", null), 0)).toBe("");
  expect(trialsOf("tests: [")).toBeUndefined();
});

test("what was found is kept as what is expected; all other lines stay", () => {
  const found = colour.replace("receipt: recorded, stage: live", "receipt: moved, stage: disbursed");
  const after = expecting(colour, found, 0);
  const [a, b] = [colour.split("\n"), after.split("\n")];
  expect(b.filter((line) => !a.includes(line))).toEqual(["        expect: { receipt: moved, stage: disbursed }"]);
  expect(a[0]).toMatch(/^# Run it with/);
  expect(b[0]).toBe(a[0]);
  expect(expecting(colour, colour, 2)).toBe(colour);
});

test("tests follow a renamed stage", () => {
  const renamed = withStageRenamed(colour, "live", "active");
  expect(renamed).toBe(colour.replaceAll(/(stage|override): live/g, "$1: active"));
  expect(renamed).not.toBe(colour);
});

test("spans are written as journeys write them", () => {
  const second = 1_000_000n;
  expect(written(3n * 86_400n * second)).toBe("3d");
  expect(written(90n * 60n * second + 1n)).toBe("1h30m1s");
  expect(written(0n)).toBe("0s");
});
