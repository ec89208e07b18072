import { expect, test } from "vitest";
import type { GoalProgress } from "../../api/path-reports";
import { type LogReports, rankActivities } from "./choose";
import { moveStep, suggestSteps } from "./funnel";

test("the suggested funnel uses the steps of a frequent path at which customers drop off", () => {
  const path = ["seen", "looked", "ordered", "packed", "paid"];
  const cases = [100, 99, 60, 59, 30];
  const log: LogReports = {
    summary: {
      cases: 100,
      events: 348,
      variants: 3,
      activities: 5,
      dfg_edges: 0,
      ties_in_case: 0,
      events_per_case_max: 5,
      events_per_case_mean: 3.48,
      first_event: null,
      last_event: null,
    },
    activities: Object.fromEntries(path.map((name, at) => [name, { cases: cases[at] ?? 0, events: cases[at] ?? 0 }])),
    start_activities: { seen: 100 },
    end_activities: {},
    dfg: [],
    variants: {
      top: [2, 5].map((length) => ({ path: path.slice(0, length), count: 40, mean: 1, median: 1, cum_share: 0 })),
      total: 2,
      needed_for_80pct_cases: 2,
      singletons: 0,
      sha256: "",
    },
  };
  expect(suggestSteps(rankActivities(log))).toEqual(["seen", "ordered", "paid"]);

  // Only half of the conversions pass "ordered", and "paid" is not the goal.
  const converted = [40, 40, 20, 40, 0];
  const progress: GoalProgress = {
    goals: ["packed"],
    suggestions: [],
    cases: 100,
    converted: 40,
    order: path.slice(0, 3),
    order_source: "paths",
    route: path.slice(0, 3),
    steps: Object.fromEntries(
      path.map((name, at) => [name, { cases: 0, converted: converted[at] ?? 0, lost: 0, stopped: 0 }]),
    ),
  };
  expect(suggestSteps(rankActivities(log), progress)).toEqual(["seen", "packed"]);

  for (const variant of log.variants.top) variant.path = ["seen"];
  expect(suggestSteps(rankActivities(log))).toEqual(["seen", "looked"]);
});

test("a funnel step can be moved to another position", () => {
  expect(moveStep(["a", "b", "c"], 0, 1)).toEqual(["b", "a", "c"]);
  expect(moveStep(["a", "b", "c"], 2, 1)).toEqual(["a", "c", "b"]);
});
