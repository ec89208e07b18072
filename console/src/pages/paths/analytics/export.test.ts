import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { CardUnit, RunDashboardResponseSchema } from "../../../api/analytics/dashboards";
import { exportDashboard, toFileName } from "./export";

test("a dashboard's file has every card, with the unit of each column", () => {
  const cells = [
    { value: 5_400, unit: CardUnit.SECONDS },
    { value: 0.4, unit: CardUnit.SHARE },
  ];
  const result = create(RunDashboardResponseSchema, {
    title: "Sales",
    timeZone: "Europe/Berlin",
    cards: [
      {
        title: "Checkout",
        scope: "All time",
        rowHeading: "Step",
        columns: [{ label: "Median time" }, { label: "Conversion" }],
        rows: [{ heading: { label: "Paid" }, cells }],
      },
      { title: "Broken", error: "there is no journey" },
    ],
  });

  expect(exportDashboard(result)).toEqual([
    ["Sales"],
    ["Time zone", "Europe/Berlin"],
    [],
    ["Checkout", "All time"],
    ["Step", "Median time (seconds)", "Conversion (fraction)"],
    ["Paid", 5_400, 0.4],
    [],
    ["Broken"],
    ["This card could not be computed: there is no journey"],
  ]);
});

test("a file is named after its card, in any script", () => {
  const names = ["How much revenue / month?", "Выручка за месяц", "…"].map(toFileName);
  expect(names).toEqual(["how-much-revenue-month", "выручка-за-месяц", "report"]);
});
