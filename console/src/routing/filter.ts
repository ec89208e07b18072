// The filter that all lists share. A repeated key matches any of its values.
import type { Pair } from "./pairs";

export const filterKeys = [
  "journey",
  "version",
  "stage",
  "application",
  "status",
  "outcome",
  "customer",
  "audience",
  "incident",
  "overdue",
  "stalled",
  "started",
  "entered",
  "ended",
  "due",
  "visited",
  "moved",
  "where",
] as const;
export type FilterKey = (typeof filterKeys)[number];

export const sortOrders = ["started", "entered", "ended", "due"] as const;
export type SortOrder = (typeof sortOrders)[number];

export type Filter = Partial<Record<FilterKey, string[]>>;

const isFilterKey = (key: string): key is FilterKey => (filterKeys as readonly string[]).includes(key);

export function writeFilter(filter: Filter): Pair[] {
  return filterKeys.flatMap((key) => (filter[key] ?? []).map((value) => [key, value] as const));
}

/** Splits URL pairs into a filter and the remaining pairs. */
export function readFilter(pairs: readonly Pair[]): { filter: Filter; rest: Pair[] } {
  const filter: Filter = {};
  const rest: Pair[] = [];
  for (const pair of pairs) {
    const [key, value] = pair;
    if (!isFilterKey(key)) rest.push(pair);
    else if (!filter[key]?.includes(value)) filter[key] = [...(filter[key] ?? []), value];
  }
  return { filter, rest };
}

export function withValue(filter: Filter, key: FilterKey, value: string): Filter {
  const values = filter[key] ?? [];
  return values.includes(value) ? filter : { ...filter, [key]: [...values, value] };
}

export function withoutValue(filter: Filter, key: FilterKey, value: string): Filter {
  const values = (filter[key] ?? []).filter((other) => other !== value);
  const { [key]: _, ...others } = filter;
  return values.length > 0 ? { ...others, [key]: values } : others;
}
