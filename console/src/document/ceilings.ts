/** Proposes the limits that keep a mistake from reaching too many customers. */

/** The largest `per_day` that the server accepts. */
const MAX_PER_DAY = 100_000;
const MIN_PER_DAY = 100;

/** Rounds up to two significant digits. */
function roundUpToTwoDigits(count: number): number {
  const whole = Math.ceil(count);
  const step = 10 ** Math.max(0, String(whole).length - 2);
  return Math.ceil(whole / step) * step;
}

/**
 * On a busy day, one customer in this many enters: a tenth of an audience, or three times the daily average for dates.
 */
const customersPerDailyEntry = { audience: 10, year: 365 / 3, month: 30 / 3 };

/** A `per_day` for an audience with `size` members, or for a repeating date of `size` customers. */
export const suggestDailyLimit = (trigger: keyof typeof customersPerDailyEntry, size: number) =>
  Math.min(MAX_PER_DAY, Math.max(MIN_PER_DAY, roundUpToTwoDigits(size / customersPerDailyEntry[trigger])));

/** A ceiling for a list of `members`, with room to grow by a fifth, and by at least ten. */
export const suggestRecipientLimit = (members: number) => roundUpToTwoDigits(members + Math.max(10, members / 5));
