import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { DailyPeriodSchema } from "../generated/sojourn/v1/days_pb";
import { GoalPeriodSchema } from "../generated/sojourn/v1/goals_pb";
import { periodCount } from "./daily";
import { withGoalConversions } from "./goal-periods";

test("a signal goal replaces a journey's converted endings, even on a day without other activity", () => {
  const day = create(DailyPeriodSchema, {
    journeys: { loan: { converted: 2n }, cart: { entered: 9n, converted: 5n }, winback: { converted: 4n } },
  });
  const goals = create(GoalPeriodSchema, { journeys: { cart: { reached: 3n }, welcome: { reached: 1n } } });

  const merged = withGoalConversions(day, ["cart", "welcome", "winback"], goals);

  const converted = ["loan", "cart", "welcome", "winback"].map((name) => periodCount(merged, "converted", name));
  expect(converted).toEqual([2n, 3n, 1n, 0n]);
  expect(periodCount(merged, "converted")).toBe(6n);
  expect(periodCount(merged, "entered")).toBe(9n);
});
