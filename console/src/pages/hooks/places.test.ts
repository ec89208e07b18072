import { expect, test } from "vitest";
import { jsonPointersOf, valueAtPointer } from "./places";

const example = { type: "paid", data: { "a/b": { "c~d": 5 }, to: ["ann@example.org"] } };

test("the JSON pointers of a sample payload resolve to its values", () => {
  expect(jsonPointersOf(example)).toEqual([
    "/type",
    "/data",
    "/data/a~1b",
    "/data/to",
    "/data/a~1b/c~0d",
    "/data/to/0",
  ]);
  expect(valueAtPointer(example, "/data/a~1b/c~0d")).toBe(5);
  expect(valueAtPointer(example, "/data/to/0")).toBe("ann@example.org");
});

test("an invalid or unmatched JSON pointer resolves to undefined", () => {
  for (const place of ["/data/to/1", "type", "/type/x", "/constructor"])
    expect(valueAtPointer(example, place)).toBeUndefined();
});
