import { expect, test } from "vitest";
import { parseCondition } from "./condition";
import { flattenRows, printCondition } from "./condition-edit";
import { audienceLabel, isUnfinished } from "./measure";
import { parsePurchaseField, printPurchaseField } from "./purchases";
import { conditionQuestion } from "./wording/conditions";
import { technicalWording } from "./wording/vocabulary";

test.each([
  ["purchases.count == 0", "they have placed no orders"],
  ["purchases.count == 1", "they have placed exactly 1 order"],
  ["purchases.count(90d) >= 2", "they have placed at least 2 orders in the last 90 days"],
  ['purchases.spent("1w") < 50', "they have spent less than 50 in the last week"],
  ["purchases.count != 3", "their number of orders is not 3"],
  ["purchases.average > 49.5", "their average order value is greater than 49.5"],
  ['timestamp(purchases.last_at) + duration("60d") <= now', "their last order was more than 60 days ago"],
  ['timestamp(purchases.first_at) < timestamp("2026-03-01")', "their first order was before 1 Mar 2026"],
])("%s is a row that reads “%s”", (source, words) => {
  const [row] = flattenRows(parseCondition(source));
  expect(row && printCondition({ ...row, source: undefined })).toBe(source);
  expect(audienceLabel(source)).toBe(words);
  expect(isUnfinished(source)).toBe(false);
});

test("a branch asks about orders in plain words", () => {
  expect(conditionQuestion("purchases.spent >= 500", technicalWording)).toBe("Have they spent at least 500?");
});

test("a row about orders is unfinished without its value", () => {
  expect(isUnfinished("customer.vip && purchases.spent(30d) >=")).toBe(true);
});

test("only counts and amounts spent keep a period", () => {
  expect(printPurchaseField({ value: "spent", within: "30d" })).toBe("purchases.spent(30d)");
  expect(printPurchaseField({ value: "average", within: "30d" })).toBe("purchases.average");
  expect(["vars.purchases.count", "purchases.total"].map(parsePurchaseField)).toEqual([undefined, undefined]);
});
