import { beforeAll, expect, test } from "vitest";
import { formatBytes, formatList, pluralise, formatNumber, formatPercent, setNumberLocale } from "./numbers";
import { type TimeRange, parseTimeSpan } from "./spans";
import {
  formatTimePhrase,
  formatDay,
  formatExactTime,
  toMicros,
  formatDateTime,
  setClockSettings,
  formatDuration,
  toDate,
  formatRelativeTime,
} from "./times";

beforeAll(() => {
  setClockSettings({ locale: "en-GB", zone: "Europe/Amsterdam" });
  setNumberLocale("en-GB");
});

const noon = toMicros(Date.UTC(2026, 11, 18, 11, 0));
const hour = 3_600_000_000n;

test("numbers, percentages, plurals and lists are formatted for display", () => {
  expect(formatNumber(8771)).toBe("8,771");
  expect(formatNumber(9_999_999n)).toBe("9,999,999");
  expect(formatNumber(12_300_000)).toMatch(/^12.3m$/i);
  expect(formatPercent(41, 100)).toBe("41%");
  expect([0, 1, 40, 9_960, 9_999, 10_000].map((part) => formatPercent(part, 10_000))).toEqual([
    "0%",
    "<0.1%",
    "0.4%",
    "99.6%",
    ">99.9%",
    "100%",
  ]);
  expect(formatPercent(0, 0)).toBe("–");
  expect(pluralise(1, "execution")).toBe("1 execution");
  expect(pluralise(0n, "customer")).toBe("0 customers");
  expect(formatList(["a", "b", "c"], "or")).toBe("a, b or c");
  expect(formatBytes(210_000_000_000n)).toBe("210 GB");
});

test("durations are formatted with at most two units", () => {
  expect(formatDuration(0)).toBe("0 s");
  expect(formatDuration(0.25)).toBe("250 ms");
  expect(formatDuration(187_200 + 59)).toBe("2 d 4 h");
  expect(formatDuration(86_400)).toBe("1 d");
  expect(formatDuration(86_399)).toBe("23 h 59 min");
  expect(formatDuration(61, 1)).toBe("1 min");
});

test("times are relative within a day, and show the date beyond that", () => {
  expect(formatRelativeTime(noon - 2_000_000n, noon)).toBe("now");
  expect(formatRelativeTime(noon - 3n * hour, noon)).toBe("3 h ago");
  expect(formatRelativeTime(noon + hour / 2n, noon)).toBe("in 30 min");
  expect(formatRelativeTime(noon + 6n * 24n * hour, noon)).toBe("24 Dec, 12:00");
  expect(formatDateTime(noon - 400n * 24n * hour, noon)).toBe("13 Nov 2025, 12:00");
});

test("day labels and time phrases follow the time zone", () => {
  expect(formatDay(noon + 11n * hour, noon)).toBe("Today");
  expect(formatDay(noon + 12n * hour, noon)).toBe("Tomorrow");
  expect(formatTimePhrase(noon + 12n * hour, noon)).toBe("tomorrow at 00:00");
  expect(formatTimePhrase(noon + 6n * 24n * hour, noon)).toBe("on Thu 24 Dec at 12:00");
  expect(formatExactTime(noon)).toBe("Fri, 18 Dec 2026, 12:00:00.000 GMT+01:00");
});

test("a period in a URL stays relative, and a date range includes its last day", () => {
  const now = toDate(noon);
  const days = (range: TimeRange | undefined) => Number((range?.to ?? 0n) - (range?.from ?? 0n)) / 86_400e6;
  expect(days(parseTimeSpan("7d", now))).toBe(7);
  expect(days(parseTimeSpan("2026-12-01..2026-12-24", now))).toBe(24);
  expect(days(parseTimeSpan("today", now))).toBe(0.5);
  expect(days(parseTimeSpan("week", now))).toBe(4.5);
  expect(parseTimeSpan("soon", now)).toBeUndefined();
  expect(parseTimeSpan("2d", now, true)?.to).toBe(toMicros(+now + 2 * 86_400_000));
});
