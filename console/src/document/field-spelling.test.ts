import { expect, test } from "vitest";
import { withKnownSpelling } from "./field-spelling";

const known = ["customer.city", "customer.first_name", "customer.plan", "customer.Plan"];

test("a field typed like a column heading becomes the known field", () => {
  expect(withKnownSpelling("customer.City", known)).toBe("customer.city");
  expect(withKnownSpelling("customer.First name", known)).toBe("customer.first_name");
});

test("an unknown or ambiguous field stays as it was typed", () => {
  for (const typed of ["customer.Town", "customer.Plan", "customer.PLAN"])
    expect(withKnownSpelling(typed, known)).toBe(typed);
});
