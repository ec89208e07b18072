import { expect, test } from "vitest";
import { type GoalReports, stoppedAt } from "./progress";

const counts = { cases: 1, converted: 0, lost: 0, stopped: 0 };
const reports: GoalReports = {
  dropoff: {},
  goal_progress: {
    goals: ["paid"],
    suggestions: [],
    cases: 1,
    converted: 0,
    order: ["shop", "cart", "address", "unreached"],
    order_source: "query",
    route: [],
    steps: { shop: counts, cart: counts, address: counts, paid: counts, blog: counts },
  },
};

test("those who stopped at a step have it and no further one", () => {
  expect(stoppedAt("cart", reports, false)).toEqual({ has: "cart", lacks: ["address", "paid"] });
});

test("those who stopped outside the order began there and have no step of it", () => {
  expect(stoppedAt("blog", reports, false)).toEqual({ begins: "blog", lacks: ["shop", "cart", "address", "paid"] });
});
