// Summarises unmatched signals, and suggests corrections for misspelt types.
import type { NoMatchSample, UnmatchedSignal } from "../generated/sojourn/v1/signals_pb";
import { ATTRIBUTE_EDIT_TYPE } from "../../document/customer-changes";

/** The signal with which the console edits attributes. No journey is expected to match it. */
export const ATTRIBUTE_EDIT_SIGNAL = { source: "console", type: ATTRIBUTE_EDIT_TYPE } as const;

export const isAttributeEdit = ({ signal }: NoMatchSample) => signal?.type === ATTRIBUTE_EDIT_TYPE;

export interface TypeRow {
  type: string;
  source: string;
  count: number;
  last: bigint;
  /** The journeys and stages that customers were in when the signal failed to match. */
  places: { journey: string; stage: string; count: number }[];
  /** Whether the signals reached no execution and matched no entry rule. */
  nobody: boolean;
}

/** By type and source, the most frequent first. */
export function countByType(unmatched: readonly UnmatchedSignal[], nobody: readonly NoMatchSample[]): TypeRow[] {
  const rows = new Map<string, TypeRow>();
  const rowOf = (type: string, source: string, alone: boolean) => {
    const key = `${type}\n${source}\n${alone}`;
    const row = rows.get(key) ?? { type, source, count: 0, last: 0n, places: [], nobody: alone };
    rows.set(key, row);
    return row;
  };
  for (const { type, source, at, journey, stage } of unmatched) {
    const row = rowOf(type, source, false);
    row.count += 1;
    if (at > row.last) row.last = at;
    const place = row.places.find((one) => one.journey === journey && one.stage === stage);
    if (place) place.count += 1;
    else row.places.push({ journey, stage, count: 1 });
  }
  for (const { signal, at } of nobody) {
    const row = rowOf(signal?.type ?? "", signal?.source ?? "", true);
    row.count += 1;
    if (at > row.last) row.last = at;
  }
  return [...rows.values()].toSorted((a, b) => b.count - a.count || (a.type < b.type ? -1 : 1));
}

/** The edit distance between two strings. */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, at) => at);
  for (let i = 1; i <= a.length; i += 1) {
    const next = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const same = a[i - 1] === b[j - 1] ? 0 : 1;
      next.push(Math.min((row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1, (row[j - 1] ?? 0) + same));
    }
    row = next;
  }
  return row.at(-1) ?? 0;
}

/** Suggests the type in `named` of which `type` is probably a misspelling. */
export function suggestSignalType(type: string, named: readonly string[]): string | undefined {
  if (named.includes(type)) return undefined;
  const small = type.toLowerCase();
  const near = named
    .map((name) => ({ name, away: editDistance(small, name.toLowerCase()) }))
    .toSorted((a, b) => a.away - b.away)[0];
  return near && near.away <= Math.max(1, Math.floor(type.length / 6)) ? near.name : undefined;
}
