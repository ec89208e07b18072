// Writes a card's numbers in the user's number format. The server chooses the decimals and unit of each column.
import { type Card, type CardCell, type CardFormat, CardUnit } from "../../../api/analytics/dashboards";
import { formatDecimal, formatFixed, formatPercent } from "../../../format/numbers";
import { formatShortDuration } from "../names";
import { hasMetric } from "./cards";

type ValueFormat = Partial<Pick<CardFormat, "decimals" | "currency" | "suffix">>;

export function formatWithUnit(
  value: number,
  unit: CardUnit,
  { decimals = 0, currency, suffix }: ValueFormat = {},
): string {
  if (unit === CardUnit.SECONDS) return `${value < 0 ? "-" : ""}${formatShortDuration(Math.abs(value))}`;
  if (unit === CardUnit.SHARE) return `${formatFixed(value * 100, decimals)}%`;
  const number = formatFixed(value, decimals, currency);
  return suffix ? `${number} ${suffix}` : number;
}

/** One of a card's values. A conversion rate is in whole percent, as on Home and Journeys, unless it is below 10%. */
export function formatCardValue(card: Card, value: number, unit: CardUnit, column?: ValueFormat): string {
  if (!hasMetric(card) || card.metric !== "conversion") return formatWithUnit(value, unit, column);
  return value >= 0.01 && value < 0.1 ? `${formatDecimal(value * 100)}%` : formatPercent(value, 1);
}

/** The most characters that fit beside a chart. */
const MAX_TICK_LENGTH = 8;

const neededDecimals = (value: number) =>
  [0, 1, 2, 3, 4, 5].find((count) => Math.abs(value - Number(value.toFixed(count))) < 1e-9) ?? 6;

/** A value on a chart's axis, which has no room for a unit or for needless decimals. */
export function formatTick(value: number, unit: CardUnit): string {
  const shown = unit === CardUnit.SHARE ? value * 100 : value;
  if (unit !== CardUnit.SHARE && unit !== CardUnit.SECONDS && Math.abs(value) >= 1_000_000)
    return `${formatDecimal(value / 1_000_000)}M`;
  return formatWithUnit(value, unit, { decimals: neededDecimals(shown) });
}

/** Formats an axis with these ticks as money, unless a label would not fit. */
export function moneyTickFormatter(ticks: readonly number[], currency: string) {
  const decimals = Math.max(0, ...ticks.map(neededDecimals));
  const format = (value: number) => formatFixed(value, decimals === 1 ? 2 : decimals, currency);
  return ticks.every((tick) => format(tick).length <= MAX_TICK_LENGTH) ? format : undefined;
}

/** The change since the earlier period: in points for a share, and as a difference if the earlier value is zero. */
export function formatChange({ value, previous, change, unit }: CardCell, column?: ValueFormat): string | undefined {
  if (value === undefined || previous?.value === undefined) return undefined;
  const difference = value - previous.value;
  const sign = difference === 0 ? "" : difference < 0 ? "−" : "+";
  if (unit === CardUnit.SHARE) return `${sign}${formatFixed(Math.abs(difference) * 100, 1)} pp`;
  if (change === undefined) return sign + formatWithUnit(Math.abs(difference), unit, column);
  return sign + formatWithUnit(Math.abs(change), CardUnit.SHARE, { decimals: 1 });
}
