import { beforeAll, expect, test } from "vitest";
import { bytes, list, many, number, percent, setNumberLocale } from "./numbers";
import { type Range, readSpan } from "./spans";
import { at, day, exact, micros, moment, setClock, span, toDate, when } from "./times";

beforeAll(() => {
  setClock({ locale: "en-GB", zone: "Europe/Amsterdam" });
  setNumberLocale("en-GB");
});

const noon = micros(Date.UTC(2026, 11, 18, 11, 0));
const hour = 3_600_000_000n;

test("numbers", () => {
  expect(number(8771)).toBe("8,771");
  expect(number(9_999_999n)).toBe("9,999,999");
  expect(number(12_300_000)).toMatch(/^12.3m$/i);
  expect(percent(41, 100)).toBe("41%");
  expect([0, 1, 40, 9_960, 9_999, 10_000].map((part) => percent(part, 10_000))).toEqual([
    "0%",
    "<0.1%",
    "0.4%",
    "99.6%",
    ">99.9%",
    "100%",
  ]);
  expect(percent(0, 0)).toBe("–");
  expect(many(1, "execution")).toBe("1 execution");
  expect(many(0n, "customer")).toBe("0 customers");
  expect(list(["a", "b", "c"], "or")).toBe("a, b or c");
  expect(bytes(210_000_000_000n)).toBe("210 GB");
});

test("spans have two units at most", () => {
  expect(span(0)).toBe("0 s");
  expect(span(0.25)).toBe("250 ms");
  expect(span(187_200 + 59)).toBe("2 d 4 h");
  expect(span(86_400)).toBe("1 d");
  expect(span(86_399)).toBe("23 h 59 min");
  expect(span(61, 1)).toBe("1 min");
});

test("times are relative for a day, then with the date", () => {
  expect(when(noon - 2_000_000n, noon)).toBe("now");
  expect(when(noon - 3n * hour, noon)).toBe("3 h ago");
  expect(when(noon + hour / 2n, noon)).toBe("in 30 min");
  expect(when(noon + 6n * 24n * hour, noon)).toBe("24 Dec, 12:00");
  expect(moment(noon - 400n * 24n * hour, noon)).toBe("13 Nov 2025, 12:00");
});

test("days and sentences follow the time zone", () => {
  expect(day(noon + 11n * hour, noon)).toBe("Today");
  expect(day(noon + 12n * hour, noon)).toBe("Tomorrow");
  expect(at(noon + 12n * hour, noon)).toBe("tomorrow at 00:00");
  expect(at(noon + 6n * 24n * hour, noon)).toBe("on Thu 24 Dec at 12:00");
  expect(exact(noon)).toBe("Fri, 18 Dec 2026, 12:00:00.000 GMT+01:00");
});

test("a span in an address stays relative, and dates include their last day", () => {
  const now = toDate(noon);
  const days = (range: Range | undefined) => Number((range?.to ?? 0n) - (range?.from ?? 0n)) / 86_400e6;
  expect(days(readSpan("7d", now))).toBe(7);
  expect(days(readSpan("2026-12-01..2026-12-24", now))).toBe(24);
  expect(days(readSpan("today", now))).toBe(0.5);
  expect(days(readSpan("week", now))).toBe(4.5);
  expect(readSpan("soon", now)).toBeUndefined();
  expect(readSpan("2d", now, true)?.to).toBe(micros(+now + 2 * 86_400_000));
});
