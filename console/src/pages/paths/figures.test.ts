import { expect, test } from "vitest";
import { conditionOf, labelOf } from "./figures";

const month = { key: "2026-11", from: "2026-11-01T00:00:00Z", to: "2026-12-01T00:00:00Z" };

test("a cell has the condition that finds its customers", () => {
  const paid = { key: "shop.paid" };
  expect(conditionOf(["activity", paid], ["month", month])).toEqual({
    event: { is: "shop.paid", at: { from: month.from, to: month.to } },
  });
  expect(conditionOf(["first", paid], ["begun_month", month])).toEqual({
    begins: "shop.paid",
    begun: { from: month.from, to: month.to },
  });
  const day = { key: "2026-11-30", from: "2026-11-30T00:00:00Z", to: "2026-12-01T00:00:00Z" };
  expect(conditionOf(["month", month], ["day", day])).toEqual({ event: { at: { from: day.from, to: day.to } } });
  expect(conditionOf(["activity", paid], ["hour", { key: "09" }])).toBeUndefined();
  expect(conditionOf(["activity", { key: null, others: 3 }])).toBeUndefined();
  expect(conditionOf(["activity", paid], [undefined, undefined])).toEqual({ event: { is: "shop.paid" } });
});

test("rows and columns are named as people say them", () => {
  const title = (name: string) => name.replace("shop.", "");
  expect(labelOf("activity", { key: "shop.paid" }, title)).toBe("paid");
  expect(labelOf("next", { key: "__END__" }, title)).toBe("End of path");
  expect(labelOf("weekday", { key: "1" }, title)).toBe("Monday");
  expect(labelOf("hour", { key: "09" }, title)).toBe("09:00");
  expect(labelOf("month", month, title)).toBe("2026-11");
  expect(labelOf("activity", { key: null, others: 7 }, title)).toBe("7 others");
});
