import { beforeAll, expect, test } from "vitest";
import { formatLocalTime, setClockSettings, toDate } from "../../format/times";
import { type DayRange, monthRanges } from "./period";

beforeAll(() => setClockSettings({ zone: "Europe/Amsterdam" }));

const shifted = ({ at = 0n }: DayRange, days: number) =>
  new Date(Date.parse(`${formatLocalTime(toDate(at))}Z`) + days * 86_400_000).toISOString();

/** The days that the server counts for these ranges, and the last hour of the earlier ones. */
function describe(period: "month" | "last-month", now: string) {
  const { current, precededByEarlier: later } = monthRanges(period, Date.parse(now));
  return [
    `${shifted(current, 1 - current.days).slice(0, 10)}..${shifted(current, 0).slice(0, 10)}`,
    `${shifted(later, 1 - 2 * later.days).slice(0, 10)}..${shifted(later, -later.days).slice(0, 13)}`,
  ];
}

test.each([
  ["last-month", "2027-01-09T12:00Z", "2026-12-01..2026-12-31", "2026-11-01..2026-11-30T23"],
  ["last-month", "2027-03-31T12:00Z", "2027-02-01..2027-02-28", "2027-01-01..2027-01-31T23"],
  // It is already April in Amsterdam.
  ["last-month", "2028-03-31T22:30Z", "2028-03-01..2028-03-31", "2028-02-01..2028-02-29T23"],
  ["month", "2027-01-09T12:00Z", "2027-01-01..2027-01-09", "2026-12-01..2026-12-09T13"],
  ["month", "2027-03-31T08:00Z", "2027-03-01..2027-03-31", "2027-02-01..2027-02-28T23"],
  ["month", "2027-04-01T08:00Z", "2027-04-01..2027-04-01", "2027-03-01..2027-03-01T10"],
] as const)("%s at %s is %s, compared with %s", (period, now, current, earlier) => {
  expect(describe(period, now)).toEqual([current, earlier]);
});
