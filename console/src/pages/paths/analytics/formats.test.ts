import { expect, test } from "vitest";
import { moneyTickFormatter } from "./formats";

function labels(ticks: number[], currency: string) {
  const format = moneyTickFormatter(ticks, currency);
  return format && ticks.map(format);
}

test("an axis of money shows the currency on every label or on none", () => {
  expect(labels([0, 40, 80], "EUR")).toEqual(["€0", "€40", "€80"]);
  expect(labels([0, 0.5, 1], "EUR")).toEqual(["€0.00", "€0.50", "€1.00"]);
  expect(labels([0, 20_000, 40_000], "CHF")).toBeUndefined();
});
