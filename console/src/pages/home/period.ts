// Home's periods, and the earlier ones that they are compared with.
import { formatLocalTime, parseLocalTime, startOfDay, toMicros } from "../../format/times";
import type { HomePeriod } from "../../routing";

export interface PeriodWords {
  title: string;
  /** Follows an earlier figure, as in "vs 12 in the month before". */
  before: string;
}

const lastDays = (days: number) => ({ title: `Last ${days} days`, before: `in the previous ${days} days` });

export const periodWords: Record<HomePeriod, PeriodWords> = {
  week: { title: "This week", before: "by this time last week" },
  "7d": lastDays(7),
  "30d": lastDays(30),
  "90d": lastDays(90),
  month: { title: "This month", before: "by this time last month" },
  "last-month": { title: "Last month", before: "in the month before" },
};

/** A request for daily counts: this many days, ending with the day of `at`, or with today. */
export interface DayRange {
  days: number;
  at?: bigint;
}

export interface MonthRanges {
  current: DayRange;
  /** Months differ in length, so the earlier one is the `previous` of a request of its own. */
  precededByEarlier: DayRange;
}

const daysInMonth = (year: number, month: number) => new Date(Date.UTC(year, month, 0)).getUTCDate();

/** The range that follows a month's first `days`, whose last one then ends with `hour`. Overflowing values carry. */
function rangeAfter(year: number, month: number, days: number, hour: number): DayRange {
  const wallClock = new Date(Date.UTC(year, month - 1, 2 * days, hour)).toISOString().slice(0, 16);
  return { days, at: toMicros(parseLocalTime(wallClock) ?? 0) };
}

/** This month is compared with last month up to the same day and hour. */
export function monthRanges(period: "month" | "last-month", now: number): MonthRanges {
  const [year = 0, month = 1, day = 1, hour = 0] = formatLocalTime(now).split(/\D/).map(Number);
  const lastMonthDays = daysInMonth(year, month - 1);
  if (period === "last-month") {
    return {
      current: { days: lastMonthDays, at: toMicros(startOfDay(year, month, 1)) - 1n },
      precededByEarlier: rangeAfter(year, month - 2, daysInMonth(year, month - 2), 23),
    };
  }

  return {
    // The request names its last day, so that it stays right if midnight passes.
    current: { days: day, at: toMicros(startOfDay(year, month, day)) },
    precededByEarlier: rangeAfter(year, month - 1, Math.min(day, lastMonthDays), day > lastMonthDays ? 23 : hour),
  };
}
