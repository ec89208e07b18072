/** The periods of conditions as a number and a unit. The language has no months or years, so they are written as days. */
import { parseDuration } from "./duration";

const daysByLongUnit = { months: 30, years: 365 } as const;
const lettersByUnit = { seconds: "s", minutes: "m", hours: "h", days: "d", weeks: "w" } as const;

export type PeriodUnit = keyof typeof lettersByUnit | keyof typeof daysByLongUnit;

export interface Period {
  count: number;
  unit: PeriodUnit;
}

export const offeredPeriodUnits: readonly PeriodUnit[] = ["minutes", "hours", "days", "weeks", "months", "years"];

/** People think of periods up to this length in days. */
const MAX_USUAL_DAYS = 120;

const isLongUnit = (unit: PeriodUnit | undefined) => unit === "months" || unit === "years";

export const printPeriod = ({ count, unit }: Period) =>
  isLongUnit(unit) ? `${count * daysByLongUnit[unit]}d` : `${count}${lettersByUnit[unit]}`;

/** Days are read in the `chosen` unit if they fit it, or else in the largest that is natural for them. */
export function parsePeriod(text: string, chosen?: PeriodUnit): Period | undefined {
  const duration = parseDuration(text);
  if (!duration) return undefined;

  const { count } = duration;
  const natural = count > MAX_USUAL_DAYS ? (["years", "months"] as const) : [];
  const candidates = chosen === undefined ? natural : [chosen].filter(isLongUnit);
  const long = duration.unit === "d" ? candidates.find((unit) => count % daysByLongUnit[unit] === 0) : undefined;
  if (long) return { count: count / daysByLongUnit[long], unit: long };

  const [unit] = Object.entries(lettersByUnit).find(([, letter]) => letter === duration.unit) ?? [];
  return { count, unit: unit as PeriodUnit };
}
