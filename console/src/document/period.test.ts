import { expect, test } from "vitest";
import { parsePeriod, printPeriod } from "./period";

test.each([
  ["30d", 30, "days"],
  ["90d", 90, "days"],
  ["180d", 6, "months"],
  ["730d", 2, "years"],
  ["200d", 200, "days"],
  ["180h", 180, "hours"],
  ["45s", 45, "seconds"],
] as const)("%s is shown as %i %s, and written back unchanged", (text, count, unit) => {
  expect(parsePeriod(text)).toEqual({ count, unit });
  expect(printPeriod({ count, unit })).toBe(text);
});

test("a period stays in the unit that was chosen for it", () => {
  expect(parsePeriod("30d", "months")).toEqual({ count: 1, unit: "months" });
  expect(parsePeriod("180d", "days")).toEqual({ count: 180, unit: "days" });
  expect(parsePeriod("45d", "months")).toEqual({ count: 45, unit: "days" });
});
