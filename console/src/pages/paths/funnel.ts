// The steps of a funnel, and the time that they may take.
import type { Ranked } from "./choose";

const sizes = { min: 60, h: 3_600, d: 86_400 } as const;
type Unit = keyof typeof sizes;

/** Times to choose from, as they are in the address. */
export const windows = ["10min", "1h", "6h", "1d", "3d", "7d", "14d", "30d", "90d", "365d"];
export const usual = "30d";

function partsOf(text: string): [count: number, unit: Unit] | undefined {
  const found = /^([1-9]\d{0,4})(min|h|d)$/.exec(text);
  return found ? [Number(found[1]), found[2] as Unit] : undefined;
}

export function secondsOf(text: string): number | undefined {
  const parts = partsOf(text);
  return parts && parts[0] * sizes[parts[1]];
}

export const windowWords = (text: string): string => partsOf(text)?.join(" ") ?? text;

const MOST = 5;

/** Steps to begin with: those of a frequent long path at which customers are lost, and its last one. */
export function suggested({ log }: Ranked): string[] {
  const enough = log.summary.cases / 20;
  const path = log.variants.top
    .filter(({ count }, at) => at === 0 || count >= enough)
    .reduce<string[]>((longest, { path }) => (path.length > longest.length ? path : longest), []);
  const cases = (name: string | undefined) => (name === undefined ? 0 : (log.activities[name]?.cases ?? 0));
  const steps: string[] = [];
  for (const [at, name] of path.entries()) {
    const last = at === path.length - 1;
    if (steps.includes(name)) continue;
    if (at === 0 || last || cases(name) < 0.9 * cases(steps.at(-1))) steps.push(name);
  }
  return steps.length > MOST ? [...steps.slice(0, MOST - 1), ...steps.slice(-1)] : steps;
}

export function moved<T>(steps: readonly T[], from: number, to: number): T[] {
  const others = steps.filter((_, at) => at !== from);
  return [...others.slice(0, to), ...steps.slice(from, from + 1), ...others.slice(to)];
}
