import { expect, test } from "vitest";
import { parse } from "yaml";
import { withGoalAndOrder } from "./saved-goal";

test("saving a goal and an order leaves the other lines of an imported definition as they are", () => {
  const imported = 'paths: shop\ntouchpoints: ["cart", "paid"]\nends: { after: never }\nrepeats: keep\n';
  const saved = withGoalAndOrder(imported, "paid", ["cart"]);
  expect(saved).toBe(`${imported}goal: "paid"\norder: ["cart"]\n`);
  expect(withGoalAndOrder(saved, "cart", [])).toBe(`${imported}goal: "cart"\n`);
});

test("an order is replaced whatever the style of the definition", () => {
  for (const text of [
    "paths: shop\ntouchpoints:\n  - '*'\norder:\n  - a\n  - b\n",
    '{ "paths": "shop", "touchpoints": ["*"] }',
  ]) {
    expect(parse(withGoalAndOrder(text, "true", ["b"]))).toEqual({
      paths: "shop",
      touchpoints: ["*"],
      goal: "true",
      order: ["b"],
    });
  }
});
