// Formats revenue. Amounts in different currencies are listed, and never added.
import { formatFixed } from "./numbers";

export interface Money {
  amount: number;
  /** An ISO code, another name that the signals used, or empty. */
  currency: string;
}

export function formatMoney({ amount, currency }: Money): string {
  if (!/^[A-Z]{3}$/.test(currency)) return `${formatFixed(amount, 2)} ${currency}`.trim();
  const { maximumFractionDigits = 2 } = new Intl.NumberFormat("en", { style: "currency", currency }).resolvedOptions();
  return formatFixed(amount, maximumFractionDigits, currency);
}

export const formatRevenue = (revenue: readonly Money[]): string => revenue.map(formatMoney).join(" and ") || "–";
