import { expect, test } from "vitest";
import { formatRevenue } from "./money";
import { setNumberLocale } from "./numbers";

test("revenue is listed by currency, each with its own decimals", () => {
  setNumberLocale("en-US");
  const revenue = [
    { amount: 1200.5, currency: "EUR" },
    { amount: 900, currency: "JPY" },
    { amount: 3, currency: "POINTS" },
    { amount: 7, currency: "" },
  ];
  expect(formatRevenue(revenue)).toBe("€1,200.50 and ¥900 and 3.00 POINTS and 7.00");
  expect(formatRevenue([])).toBe("–");
});
