import { expect, test } from "vitest";
import type { Card } from "../../../api/dashboards";
import { finished } from "./cards";
import { edited } from "./edits";
import { cardOf } from "./places";

const revenue: Card = {
  title: "Revenue",
  type: "bar",
  metric: "sum",
  variable: "total",
  variables: { total: "signal.data.total", plan: "signal.data.plan" },
  by: "first",
  period_of: "events",
};

test("a card keeps only what its type can use", () => {
  expect(finished({ ...revenue, type: "line" })).toEqual({
    ...revenue,
    type: "line",
    by: "week",
    variables: { total: "signal.data.total" },
  });
  expect(finished({ ...revenue, type: "funnel", steps: ["a"], split: "vars.plan" })).toEqual({
    title: "Revenue",
    type: "funnel",
    steps: ["a"],
    split: "vars.plan",
    period_of: "events",
    variables: { plan: "signal.data.plan" },
  });
});

test("saved reports and funnels become cards", () => {
  expect(cardOf("A", { page: "paths", view: "figures", stages: "loan", as: "drawing", figure: "ends" })).toEqual({
    title: "A",
    type: "line",
    stages_of: "loan",
    metric: "drop_offs",
    by: "month",
    split: "activity",
  });
  expect(cardOf("B", { page: "paths", view: "funnel", step: ["a", "b"], within: "1h" })).toEqual({
    title: "B",
    type: "funnel",
    steps: ["a", "b"],
    window: "3600s",
  });
});

test("an edit keeps the file's comments, and text stays text", () => {
  const text = edited("# For the board\ndashboard: a\n", { add: { title: "No", type: "number", activities: ["404"] } });
  expect(text).toContain("# For the board");
  expect(text).toContain('title: "No"');
  expect(text).toContain('"404"');
});
