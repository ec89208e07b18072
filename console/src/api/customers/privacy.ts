// Exports and erasures of customers.
import type { Identifier } from "../../routing";
import { call } from "../core/client";
import { type FoundRecord, Privacy, type RecordScope } from "../generated/sojourn/v1/privacy_pb";
import { collectPages } from "../core/pages";
import { useApiQuery } from "../core/read";

export {
  type Erasure,
  ErasureState,
  type FoundRecord,
  Privacy,
  RecordMatch,
  RecordScope,
} from "../generated/sojourn/v1/privacy_pb";

/** Searches the whole workspace for the records that carry an identifier. Each `search` runs once. */
export const usePersonalDataSearch = (workspace: string, { name, value }: Identifier, search: string) =>
  useApiQuery(
    ["records that carry", workspace, name, value, search],
    async (signal) => {
      const { items } = await collectPages(1, async (pageToken) => {
        const page = await call(
          Privacy.method.listRecords,
          { workspace, customer: { name, value }, pageToken },
          signal,
        );
        return { items: page.nextPageToken === "" ? [page] : [], next: page.nextPageToken };
      });
      return items[0];
    },
    { every: false },
  );

/** Everything stored about a customer as JSON Lines, and the records that carry their identifier. */
export async function exportCustomer(workspace: string, { name, value }: Identifier, scope: RecordScope) {
  const [records, notes]: [FoundRecord[], string[]] = [[], []];
  const { items } = await collectPages(Infinity, async (pageToken) => {
    const page = await call(Privacy.method.export, { workspace, customer: { name, value }, scope, pageToken });
    records.push(...page.records);
    notes.push(...page.notes);
    return { items: page.lines.map((line) => `${line}\n`), next: page.nextPageToken };
  });
  return { file: new Blob(items, { type: "application/jsonl" }), records, notes };
}
