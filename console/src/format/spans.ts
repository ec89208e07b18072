// Time ranges as they appear in URLs: "7d", "week", "2026-12-01..2026-12-24" (inclusive), or two exact times. Relative
// ranges are resolved each time they are read.
import { dayKey, toMicros, parseDay, startOfDay } from "./times";

const unitMilliseconds: Record<string, number> = { h: 3_600_000, d: 86_400_000, w: 7 * 86_400_000 };

export interface TimeRange {
  from: bigint;
  to: bigint;
}

function periodStart(word: string, now: Date): Date | undefined {
  const today = dayKey(toMicros(now));
  const [year = 0, month = 1, day = 1] = today.split("-").map(Number);
  if (word === "today") return startOfDay(year, month, day);
  if (word === "week") return startOfDay(year, month, day - ((new Date(today).getUTCDay() + 6) % 7));
  if (word === "month") return startOfDay(year, month, 1);
  if (word === "quarter") return startOfDay(year, month - ((month - 1) % 3), 1);
  if (word === "year") return startOfDay(year, 1, 1);
  return undefined;
}

/** An exact time with an offset, or the start of the day `later` days after the given one; NaN if it is neither. */
const parseBoundary = (text: string, later: number) =>
  /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(text) ? Date.parse(text) : Number(parseDay(text, later));

/**
 * Parses a range. A length such as "7d" ends now; with `ahead`, for due dates, it covers all time up to 7 days from
 * now.
 */
export function parseTimeSpan(text: string, now = new Date(), ahead = false): TimeRange | undefined {
  const length = /^(\d{1,5})([hdw])$/.exec(text);
  if (length) {
    const millis = Number(length[1]) * (unitMilliseconds[length[2] ?? ""] ?? 0);
    return ahead ? { from: 0n, to: toMicros(+now + millis) } : { from: toMicros(+now - millis), to: toMicros(now) };
  }
  const begun = periodStart(text, now);
  if (begun) return { from: toMicros(begun), to: toMicros(now) };
  const [first = "", last, ...more] = text.split("..");
  if (last === undefined || more.length > 0) return undefined;
  const from = first === "" ? 0 : parseBoundary(first, 0);
  const to = last === "" ? Number.MAX_SAFE_INTEGER / 1000 : parseBoundary(last, 1);
  return Number.isNaN(from) || Number.isNaN(to) ? undefined : { from: toMicros(from), to: toMicros(Math.floor(to)) };
}
