import { expect, test } from "vitest";
import { printDivision, printDivisor, splitDivision } from "./minor-units";

test("the divisor follows Stripe's decimals, which are two for ISK, UGX, HUF and TWD", () => {
  expect(printDivisor("c")).toBe(
    '(c.lowerAscii() in ["bif", "clp", "djf", "gnf", "jpy", "kmf", "krw", "mga", "pyg", "rwf", "vnd", "vuv", "xaf", ' +
      '"xof", "xpf"] ? 1.0 : c.lowerAscii() in ["bhd", "jod", "kwd", "omr", "tnd"] ? 1000.0 : 100.0)',
  );
  expect(printDivisor()).toBe("100.0");
});

test.each(["money", "divided_by: 12.0 | money", `${printDivision("c").replace('"jpy", ', "")}money`])(
  "the author's own filters are kept whole: %#",
  (filters) => {
    expect(splitDivision(filters)).toEqual({ division: "", rest: filters });
  },
);
