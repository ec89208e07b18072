import { expect, test } from "vitest";
import { sortByFit } from "./order";

const all = [
  ["welcome", "shop"],
  ["checkout", "shop"],
  ["review", "shop"],
  ["trial", "software"],
  ["reminder", "services"],
] as const;

function orderWith(...available: string[]) {
  const journeys = all.map(([name, business]) => ({
    name,
    business,
    unavailable: available.includes(name) ? "" : "Nothing reports this.",
  }));
  return sortByFit(journeys).map(({ name }) => name);
}

test("the journeys of the connected business come before those that anyone can use", () => {
  expect(orderWith("welcome", "trial")).toEqual(["trial", "welcome", "checkout", "review", "reminder"]);
  expect(orderWith("welcome", "reminder")).toEqual(["reminder", "welcome", "checkout", "review", "trial"]);
  expect(orderWith("welcome")).toEqual(["welcome", "checkout", "review", "trial", "reminder"]);
});
