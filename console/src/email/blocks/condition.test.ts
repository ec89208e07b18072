import { expect, test } from "vitest";
import { comparisons, describeCondition, parseCondition, printCondition, takesValue, valueProblem } from "./condition";

test("every complete display rule is unchanged after printing and parsing", () => {
  for (const comparison of comparisons) {
    for (const value of takesValue(comparison)
      ? ["pro plan", 'a "b" c', "O'Neil", "blank", "007", "-2.5", "true"]
      : [""]) {
      const rule = { field: 'customer["Plan name"]', comparison, value };
      if (!valueProblem(rule)) expect(parseCondition(printCondition(rule))).toEqual(rule);
    }
  }
});

test("a handwritten condition that is too complex for a display rule is not parsed as one", () => {
  expect(parseCondition('customer.a == "x" or customer.b == "x"')).toBeUndefined();
});

test("simple conditions that are joined with `and` are described in words", () => {
  expect(describeCondition("vars.total != blank and vars.item_count > 8")).toBe(
    "Total has a value and Item count is more than 8",
  );
});
