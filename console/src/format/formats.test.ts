import { afterAll, expect, test } from "vitest";
import { applyFormats, type FormatPreferences } from "./formats";
import { formatDecimal, formatNumber } from "./numbers";
import { parseTimeSpan } from "./spans";
import {
  formatExactTime,
  hourLabel,
  toMicros,
  formatDateTime,
  parseDay,
  formatReportPeriod,
  toDate,
  localiseDates,
} from "./times";

const defaultFormats: FormatPreferences = { timeZone: "", numberFormat: "", dateFormat: "", timeFormat: "" };
afterAll(() => applyFormats(defaultFormats));

const sampleTime = toMicros(Date.UTC(2026, 11, 3, 20, 30));

test.each([
  ["1,234.5", "1,234,567", "1,234.5"],
  ["1.234,5", "1.234.567", "1.234,5"],
  ["1 234,5", "1\u00a0234\u00a0567", "1\u00a0234,5"],
  ["1'234.5", "1'234'567", "1'234.5"],
  ["1,23,456.7", "12,34,567", "1,234.5"],
])("numbers follow the format %s", (numberFormat, whole, fraction) => {
  applyFormats({ ...defaultFormats, numberFormat });
  expect([formatNumber(1_234_567), formatDecimal(1234.5)]).toEqual([whole, fraction]);
});

test.each([
  ["D MMM YYYY", "24h", "4 Dec, 05:30"],
  ["MMM D, YYYY", "12h", "Dec 4, 5:30 AM"],
  ["DD/MM/YYYY", "24h", "04/12/2026, 05:30"],
  ["MM/DD/YYYY", "12h", "12/04/2026, 5:30 AM"],
  ["DD.MM.YYYY", "24h", "04.12.2026, 05:30"],
  ["YYYY-MM-DD", "24h", "2026-12-04, 05:30"],
])("dates follow the time zone and the formats %s and %s", (dateFormat, timeFormat, expected) => {
  applyFormats({ ...defaultFormats, timeZone: "Asia/Tokyo", dateFormat, timeFormat });
  expect(formatDateTime(sampleTime, sampleTime).replace(/\s/g, " ")).toBe(expected);
  expect(formatExactTime(sampleTime)).toContain("GMT+09:00");
});

test("date filters start at midnight in the user's time zone, also when the clocks change", () => {
  const start = (timeZone: string, day: string) => {
    applyFormats({ ...defaultFormats, timeZone });
    return parseDay(day)?.toISOString();
  };
  expect(start("Europe/Amsterdam", "2026-03-29")).toBe("2026-03-28T23:00:00.000Z");
  expect(start("Europe/Amsterdam", "2026-03-30")).toBe("2026-03-29T22:00:00.000Z");
  // Chile skips midnight on this day.
  expect(start("America/Santiago", "2024-09-08")).toBe("2024-09-08T04:00:00.000Z");
  expect(start("Asia/Tokyo", "2026-13-01")).toBeUndefined();
  expect(parseTimeSpan("today", toDate(sampleTime))?.from).toBe(toMicros(Date.UTC(2026, 11, 3, 15)));
});

test("the days and hours of reports follow the chosen formats", () => {
  applyFormats({ ...defaultFormats, timeZone: "America/Los_Angeles", dateFormat: "DD.MM.YYYY", timeFormat: "12h" });
  expect(["2026-12-04", "2026-12", "2026-Q4", "2026"].map((key) => formatReportPeriod(key))).toEqual([
    "04.12.2026",
    "Dec 2026",
    "Q4 2026",
    "2026",
  ]);
  expect(["2026-W40", "2026-W01", "2026-W53", "2027-W01"].map((key) => formatReportPeriod(key))).toEqual([
    "Week of 28.09.2026",
    "Week of 29.12.2025",
    "Week of 28.12.2026",
    "Week of 04.01.2027",
  ]);
  expect(localiseDates("started 2026-09-29 to 2026-12-27")).toBe("started 29.09.2026 to 27.12.2026");
  expect(["00", "12", "17"].map(hourLabel)).toEqual(["12 am", "12 pm", "5 pm"]);
});
