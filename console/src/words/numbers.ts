// Numbers as people read them, in the language of the browser.
let locale: string | undefined;
let whole = new Intl.NumberFormat(locale);
let share = new Intl.NumberFormat(locale, { style: "percent", maximumFractionDigits: 0 });
let fine = new Intl.NumberFormat(locale, { maximumFractionDigits: 1 });
let short = new Intl.NumberFormat(locale, { notation: "compact", maximumFractionDigits: 1 });

/** For tests, and for those who chose a language in Settings. */
export function setNumberLocale(chosen: string | undefined) {
  locale = chosen;
  whole = new Intl.NumberFormat(locale);
  share = new Intl.NumberFormat(locale, { style: "percent", maximumFractionDigits: 0 });
  fine = new Intl.NumberFormat(locale, { maximumFractionDigits: 1 });
  short = new Intl.NumberFormat(locale, { notation: "compact", maximumFractionDigits: 1 });
}

/** Exact up to 9,999,999, then short. */
export function number(value: number | bigint): string {
  return value <= 9_999_999 ? whole.format(value) : short.format(value);
}

/** With one digit after the point, where there is something. */
export const decimal = (value: number) => fine.format(value);

/** `part` of `all`, as 41 %; nothing of nothing is no share. */
export function percent(part: number | bigint, all: number | bigint): string {
  return Number(all) === 0 ? "–" : share.format(Number(part) / Number(all)).replace(/(\d)%/, "$1 %");
}

/** "1 execution", "2 executions". */
export function many(count: number | bigint, one: string, more = `${one}s`): string {
  return `${number(count)} ${Number(count) === 1 ? one : more}`;
}

/** "a", "a and b", "a, b and c". */
export function list(items: readonly string[], last = "and"): string {
  if (items.length < 2) return items[0] ?? "";
  return `${items.slice(0, -1).join(", ")} ${last} ${items.at(-1)}`;
}

export function bytes(value: number | bigint): string {
  const units = ["B", "kB", "MB", "GB", "TB"];
  let size = Number(value);
  let unit = 0;
  while (size >= 1000 && unit < units.length - 1) {
    size /= 1000;
    unit += 1;
  }
  return `${fine.format(size)} ${units[unit]}`;
}

/** A rate with its base: "33 % (1 of 3)". */
export const rate = (part: number | bigint, all: number | bigint): string =>
  Number(all) === 0 ? "–" : `${percent(part, all)} (${number(part)} of ${number(all)})`;
