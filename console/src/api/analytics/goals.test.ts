import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { journeyFromJson } from "../../document/model";
import { GetGoalResponseSchema } from "../generated/sojourn/v1/goals_pb";
import { ReportResponseSchema } from "../generated/sojourn/v1/journeys_pb";
import { successRateOf } from "./goals";

const journeyWith = (end: string, goal?: object) =>
  journeyFromJson(JSON.stringify({ journey: "a", goal, stages: [{ stage: "b", end }] }));
const reportWith = (converted: bigint) =>
  create(ReportResponseSchema, { started: 10n, outcomes: [{ outcome: "converted", count: converted }] });

test("a journey that cannot convert has no rate, unless some of its executions did convert", () => {
  expect(successRateOf(journeyWith("neutral"), reportWith(0n), undefined)).toBeUndefined();
  expect(successRateOf(journeyWith("neutral"), reportWith(2n), undefined)).toMatchObject({ successes: 2n });
  expect(successRateOf(journeyWith("converted"), reportWith(0n), undefined)).toMatchObject({
    measure: "converted",
    successes: 0n,
    entries: 10n,
  });
});

test("a signal goal replaces the outcome's rate, and leaves out those who reached it before any message", () => {
  const journey = journeyWith("converted", { on: "paid" });
  const results = create(GetGoalResponseSchema, {
    goal: { on: ["paid"] },
    executions: 9n,
    reached: 4n,
    reachedBeforeMessage: 3n,
    warnings: ["paid was not recorded"],
  });
  expect(successRateOf(journey, reportWith(2n), undefined)).toBeUndefined();
  expect(successRateOf(journey, reportWith(2n), { ...results, counting: true })).toBeUndefined();
  const withoutPurchases = { ...results, warnings: ["no signal type counts as a purchase, so there is no revenue"] };
  expect(successRateOf(journey, reportWith(2n), withoutPurchases)).toMatchObject({ mayBeLow: false });
  expect(successRateOf(journey, reportWith(2n), results)).toEqual({
    measure: "goal",
    successes: 4n,
    entries: 9n,
    mayBeLow: true,
  });
});
