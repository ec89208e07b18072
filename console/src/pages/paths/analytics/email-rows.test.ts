import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { type Card, CardHeadingKind, CardUnit } from "../../../api/analytics/dashboards";
import { CardResultSchema } from "../../../api/generated/sojourn/v1/dashboards_pb";
import { withRankedEmailRows } from "./email-rows";

const card: Card = { title: "Revenue", type: "emails", by: "journey", variable: "event.purchase.amount" };
const rate = { value: 0.5, unit: CardUnit.SHARE };

const row = (label: string, revenue: number, before: number, kind = CardHeadingKind.VALUE) => ({
  heading: { label, kind },
  cells: [{ value: 10 }, rate, rate, rate, rate, { value: 1 }, { value: revenue, previous: { value: before } }],
});

function rank(...rows: ReturnType<typeof row>[]) {
  const columns = ["Sent", "Opened", "Clicked", "Bounced", "Unsubscribed", "Conversions", "Revenue"].map((label) => ({
    label,
  }));
  return withRankedEmailRows(card, create(CardResultSchema, { rows, columns })).rows;
}

test("journeys and broadcasts are each ordered by revenue, and have a subtotal", () => {
  const rows = rank(
    row("broadcast.april", 5, 0),
    row("broadcast.may", 70, 0),
    row("cart", 20, 40),
    row("welcome", 100, 40),
    row("Total", 195, 80, CardHeadingKind.TOTAL),
  );
  expect(rows.map(({ heading, cells }) => `${heading?.label} ${cells[6]?.value}`)).toEqual([
    "welcome 100",
    "cart 20",
    "All journeys 120",
    "broadcast.may 70",
    "broadcast.april 5",
    "All broadcasts 75",
    "Total 195",
  ]);

  const [sent, opened, , , , , revenue] = rows[2]?.cells ?? [];
  expect([sent?.value, opened?.value, revenue?.previous?.value, revenue?.change]).toEqual([20, undefined, 80, 0.5]);
});

test("there are no subtotals if some rows are folded into a remainder", () => {
  const rows = rank(row("broadcast.may", 1, 0), row("cart", 2, 0), row("Other", 9, 0, CardHeadingKind.REMAINDER));
  expect(rows.map(({ heading }) => heading?.label)).toEqual(["cart", "broadcast.may", "Other"]);
});
