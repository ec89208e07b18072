import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { ResultsPeriodSchema } from "../../api/generated/sojourn/v1/results_pb";
import { rankEarners, sumAmounts } from "./earners";

const earned = (currency: string, amount: number, orders = 1n) => ({
  revenue: [{ currency, credited: { amount, orders } }],
});

const current = create(ResultsPeriodSchema, {
  revenue: [{ currency: "GBP" }, { currency: "JPY" }],
  journeys: { many: earned("GBP", 90, 9n), tokyo: earned("JPY", 5_000), large: earned("GBP", 400), idle: {} },
});
const previous = create(ResultsPeriodSchema, { journeys: { stopped: earned("GBP", 900) } });

test("earners are ranked by revenue in the main currency, and include those that have stopped earning", () => {
  const names = rankEarners("journeys", current, previous).map(({ name }) => name);
  expect(names).toEqual(["large", "many", "tokyo", "stopped"]);
});

test("a subtotal keeps currencies apart", () => {
  expect(sumAmounts(rankEarners("journeys", current, previous).flatMap(({ now }) => now))).toEqual([
    { currency: "GBP", amount: 490, orders: 10n },
    { currency: "JPY", amount: 5_000, orders: 1n },
  ]);
});
