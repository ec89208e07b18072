// The journeys and broadcasts that earned something in a period or in the one before, and their subtotals.
import { type Amount, amountsOf, type ResultsPeriod } from "../../api/analytics/results";

export type EarnerKind = "journeys" | "broadcasts";

export interface Earner {
  name: string;
  now: Amount[];
  before: Amount[];
}

/** One amount for each currency. */
export function sumAmounts(amounts: readonly Amount[]): Amount[] {
  const sums = new Map<string, Amount>();
  for (const { currency, amount, orders } of amounts) {
    const sum = sums.get(currency) ?? { amount: 0, orders: 0n };
    sums.set(currency, { currency, amount: sum.amount + amount, orders: sum.orders + orders });
  }
  return [...sums.values()];
}

export const amountIn = (amounts: readonly Amount[], wanted: string | undefined) =>
  amounts.find(({ currency }) => currency === wanted)?.amount ?? 0;

/** The highest revenue comes first. Currencies are never added, so the first one in which two differ decides. */
export function rankEarners(kind: EarnerKind, current: ResultsPeriod, previous: ResultsPeriod | undefined): Earner[] {
  const currencies = [...current.revenue, ...(previous?.revenue ?? [])].map(({ currency }) => currency);
  const compare = (a: Amount[], b: Amount[]) =>
    currencies.map((currency) => amountIn(b, currency) - amountIn(a, currency)).find(Boolean) ?? 0;

  return Object.keys({ ...current[kind], ...previous?.[kind] })
    .map((name) => ({
      name,
      now: amountsOf(current[kind][name]?.revenue, "credited"),
      before: amountsOf(previous?.[kind][name]?.revenue, "credited"),
    }))
    .filter(({ now, before }) => now.length + before.length > 0)
    .toSorted((a, b) => compare(a.now, b.now) || compare(a.before, b.before) || a.name.localeCompare(b.name));
}
