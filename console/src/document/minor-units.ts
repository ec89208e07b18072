// Stripe sends amounts in a currency's smallest unit, so the divisor depends on each signal's currency.

/** ISK and UGX have no decimals either, but Stripe sends them multiplied by 100. */
const ZERO_DECIMAL_CURRENCIES = "bif clp djf gnf jpy kmf krw mga pyg rwf vnd vuv xaf xof xpf".split(" ");
const THREE_DECIMAL_CURRENCIES = "bhd jod kwd omr tnd".split(" ");

const CENTS_DIVISOR = "100.0";

export const isStripeSignal = (type: string) => /^stripe(?![a-z\d])/i.test(type);

/**
 * The number of minor units in a whole one, as an expression that journeys and Liquid both accept. `currency` is the
 * expression for a Stripe currency code. Without it, the amount is in cents.
 */
export function printDivisor(currency?: string): string {
  if (currency === undefined) return CENTS_DIVISOR;

  const isOneOf = (codes: string[]) => `${currency}.lowerAscii() in [${codes.map((code) => `"${code}"`).join(", ")}]`;
  return `(${isOneOf(ZERO_DECIMAL_CURRENCIES)} ? 1.0 : ${isOneOf(THREE_DECIMAL_CURRENCIES)} ? 1000.0 : ${CENTS_DIVISOR})`;
}

/** Whether `printDivisor` wrote this expression. */
export const isDivisor = (source: string) => source === printDivisor(/^\((.+?)\.lowerAscii\(\)/.exec(source)?.[1]);

/** The Liquid filter that precedes `money` for an amount in minor units. */
export const printDivision = (currency?: string) => `divided_by: ${printDivisor(currency)} | `;

/** Splits Liquid filters into the division that `printDivision` wrote, which may be empty, and the rest. */
export function splitDivision(filters: string): { division: string; rest: string } {
  const [division = "", divisor = ""] = /^divided_by: ([^|]+) \| /.exec(filters) ?? [];
  return isDivisor(divisor) ? { division, rest: filters.slice(division.length) } : { division: "", rest: filters };
}
