import { expect, test } from "vitest";
import { activityNames, collapseRepeats, formatShortDuration, pathHash } from "./names";

test("titles omit only the prefix that all activity names share", () => {
  const titles = (...names: string[]) => names.map(activityNames(names).title);
  expect(titles("bank.A_SENT", "bank.O_SENT")).toEqual(["A_SENT", "O_SENT"]);
  expect(titles("a.b.c", "a.b.d.e", "a.x")).toEqual(["b.c", "b.d.e", "x"]);
  expect(titles("web.signup", "shop.order")).toEqual(["web.signup", "shop.order"]);
  expect(titles("bank.sent", "banker.sent")).toEqual(["bank.sent", "banker.sent"]);
  expect(titles("web.signup")).toEqual(["web.signup"]);
});

test("an activity has a stable colour that differs from its neighbours'", () => {
  const { colour } = activityNames(["a", "b", "c"]);
  expect(colour("a")).toBe(colour("a"));
  expect(new Set(["a", "b", "c"].map(colour)).size).toBe(3);
});

test("a path's hash is determined by its steps and their order", () => {
  expect(pathHash(["a", "b"])).toBe(pathHash(["a", "b"]));
  expect(new Set([["a", "b"], ["b", "a"], ["ab"], ["a", "b", "b"]].map(pathHash)).size).toBe(4);
});

test("consecutive repeats collapse into one step with a count", () => {
  expect(collapseRepeats(["a", "a", "b", "a"])).toEqual([
    { name: "a", times: 2 },
    { name: "b", times: 1 },
    { name: "a", times: 1 },
  ]);
});

test("durations on arrows are formatted in a single unit", () => {
  expect([0, 0.0002, 0.2417, 46, 100, 5_580, 590_740, 2_862_518_400].map(formatShortDuration)).toEqual([
    "0 s",
    "0 s",
    "242 ms",
    "46 s",
    "1.7 min",
    "1.6 h",
    "6.8 d",
    "33,131 d",
  ]);
});
