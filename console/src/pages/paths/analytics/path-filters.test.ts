import { expect, test } from "vitest";
import { missingChoices, normaliseCard, propertyConditionsOf } from "./cards";

const card = { title: "Buyers", type: "number", variables: { plan: "signal.data.plan" } } as const;

test("a filter on variables is edited as `where`, and keeps its variable", () => {
  const where = propertyConditionsOf({ vars: { plan: { not: "free" } } });
  expect(where).toEqual({ "vars.plan": { not: "free" } });
  expect(normaliseCard({ ...card, filter: [{ where }] }).variables).toEqual(card.variables);
});

test("a filter with further conditions is not edited as rows, which would drop them", () => {
  expect(propertyConditionsOf({ vars: { plan: "pro" }, has: "paid" })).toBeUndefined();
});

test("a filter without a value keeps its card from being saved", () => {
  expect(missingChoices({ ...card, filter: [{ where: { "vars.plan": [] } }] })).toEqual(["a value for each condition"]);
});
