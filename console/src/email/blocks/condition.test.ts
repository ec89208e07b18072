import { expect, test } from "vitest";
import { comparisons, parseCondition, printCondition, takesValue, valueProblem } from "./condition";

test("every complete rule reads back as it was entered", () => {
  for (const comparison of comparisons) {
    for (const value of takesValue(comparison)
      ? ["pro plan", 'a "b" c', "O'Neil", "blank", "007", "-2.5", "true"]
      : [""]) {
      const rule = { field: 'customer["Plan name"]', comparison, value };
      if (!valueProblem(rule)) expect(parseCondition(printCondition(rule))).toEqual(rule);
    }
  }
});

test("a handwritten condition that says more than a rule is not read as one", () => {
  expect(parseCondition('customer.a == "x" or customer.b == "x"')).toBeUndefined();
});
