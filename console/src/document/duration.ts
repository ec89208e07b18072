/** Exact durations such as `3d` or `1d12h`, as a number and a unit. */

export const durationUnits = {
  s: { seconds: 1, name: "second" },
  m: { seconds: 60, name: "minute" },
  h: { seconds: 3_600, name: "hour" },
  d: { seconds: 86_400, name: "day" },
  w: { seconds: 604_800, name: "week" },
} as const;

export type DurationUnit = keyof typeof durationUnits;

export interface Duration {
  count: number;
  unit: DurationUnit;
}

/** A compound duration is counted in its smallest unit: `1d12h` is 36 hours. */
export function parseDuration(text: string): Duration | undefined {
  if (!/^(\d{1,9}[smhdw])+$/.test(text)) return undefined;
  const parts = [...text.matchAll(/(\d+)([smhdw])/g)].map(([, count, unit]) => ({
    count: Number(count),
    unit: unit as DurationUnit,
  }));
  const { unit } = parts.reduce((a, b) => (durationUnits[b.unit].seconds < durationUnits[a.unit].seconds ? b : a));
  const seconds = parts.reduce((sum, part) => sum + part.count * durationUnits[part.unit].seconds, 0);
  return { count: seconds / durationUnits[unit].seconds, unit };
}

/** `1d12h` as "1 day 12 hours". Other text is returned unchanged. */
export function spellOutDuration(text: string): string {
  if (!parseDuration(text)) return text;
  return text
    .replace(
      /(\d+)([smhdw])/g,
      (_, count: string, unit: DurationUnit) => `${count} ${durationUnits[unit].name}${count === "1" ? "" : "s"} `,
    )
    .trim();
}
