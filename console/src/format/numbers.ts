// Formats numbers in the user's chosen format, or else in the browser's language.

/** The group and decimal separators of each format in Settings. */
const separatorsByFormat: Record<string, { group: string; decimal: string; locale?: string }> = {
  "1,234.5": { group: ",", decimal: "." },
  "1.234,5": { group: ".", decimal: "," },
  "1 234,5": { group: "\u00a0", decimal: "," },
  "1'234.5": { group: "'", decimal: "." },
  "1,23,456.7": { group: ",", decimal: ".", locale: "en-IN" },
};
export const numberFormats = Object.keys(separatorsByFormat);

function createFormats(locale: string | undefined, format = "") {
  const chosen = separatorsByFormat[format];
  const formatter = (options: Intl.NumberFormatOptions) => {
    const intl = new Intl.NumberFormat(chosen ? (chosen.locale ?? "en") : locale, options);
    if (!chosen) return (value: number | bigint) => intl.format(value);
    return (value: number | bigint) =>
      intl.format(value).replaceAll(/[,.]/g, (mark) => (mark === "," ? chosen.group : chosen.decimal));
  };
  const made = new Map<string, ReturnType<typeof formatter>>();
  return {
    fixed(decimals: number, currency: string) {
      const key = `${decimals} ${currency}`;
      const digits = {
        minimumFractionDigits: decimals,
        maximumFractionDigits: decimals,
        signDisplay: "negative",
      } as const;
      const found = made.get(key) ?? formatter(currency ? { ...digits, style: "currency", currency } : digits);
      made.set(key, found);
      return found;
    },
    whole: formatter({}),
    share: formatter({ style: "percent", maximumFractionDigits: 0 }),
    fine: formatter({ maximumFractionDigits: 1 }),
    short: formatter({ notation: "compact", maximumFractionDigits: 1 }),
    tiny: formatter({ notation: "compact" }),
  };
}

let activeFormatters = createFormats(undefined);

/** `format` is one of `numberFormats`, and overrides the locale. */
export function setNumberLocale(locale: string | undefined, format?: string) {
  activeFormatters = createFormats(locale, format);
}

/** Two or three digits and a suffix: 120K. */
export const formatCompact = (value: number | bigint) => activeFormatters.tiny(value);

/** Formats a number in full up to 9,999,999, and abbreviates larger ones. */
export function formatNumber(value: number | bigint): string {
  return value <= 9_999_999 ? activeFormatters.whole(value) : activeFormatters.short(value);
}

/** Formats a number with at most one decimal place. */
export const formatDecimal = (value: number) => activeFormatters.fine(value);

/** In full, with exactly these decimals, and with the symbol of a currency if one is given. */
export const formatFixed = (value: number, decimals: number, currency = "") =>
  activeFormatters.fixed(decimals, currency)(value);

/** Formats `part` of `all` as a percentage. It never rounds to 0% or 100%. */
export function formatPercent(part: number | bigint, all: number | bigint): string {
  if (Number(all) === 0) return "–";
  const share = Number(part) / Number(all);
  if (share > 0 && share < 0.001) return `<${formatDecimal(0.1)}%`;
  if (share > 0.999 && share < 1) return `>${formatDecimal(99.9)}%`;
  if ((share > 0 && share < 0.01) || (share > 0.99 && share < 1)) return `${formatDecimal(share * 100)}%`;
  return activeFormatters.share(share);
}

/** "1 execution", "2 executions". */
export function pluralise(count: number | bigint, one: string, more = `${one}s`): string {
  return `${formatNumber(count)} ${Number(count) === 1 ? one : more}`;
}

/** "a", "a and b", "a, b and c". */
export function formatList(items: readonly string[], last = "and"): string {
  if (items.length < 2) return items[0] ?? "";
  return `${items.slice(0, -1).join(", ")} ${last} ${items.at(-1)}`;
}

export function formatBytes(value: number | bigint): string {
  const units = ["B", "kB", "MB", "GB", "TB"];
  let size = Number(value);
  let unit = 0;
  while (size >= 1000 && unit < units.length - 1) {
    size /= 1000;
    unit += 1;
  }
  return `${activeFormatters.fine(size)} ${units[unit]}`;
}

/** A rate with its base: "33% (1 of 3)". */
export const formatRate = (part: number | bigint, all: number | bigint): string =>
  Number(all) === 0 ? "–" : `${formatPercent(part, all)} (${formatNumber(part)} of ${formatNumber(all)})`;
