// Exports and erasures of customers.
import type { Identifier } from "../address";
import { call } from "./client";
import { Privacy } from "./generated/sojourn/v1/privacy_pb";
import { collect } from "./pages";

export { type Erasure, ErasureState, Privacy } from "./generated/sojourn/v1/privacy_pb";

/** Everything stored about a customer, as JSON Lines. */
export async function exportCustomer(workspace: string, { name, value }: Identifier): Promise<Blob> {
  const { items } = await collect(Infinity, async (pageToken) => {
    const page = await call(Privacy.method.export, { workspace, customer: { name, value }, pageToken });
    return { items: page.lines.map((line) => `${line}\n`), next: page.nextPageToken };
  });
  return new Blob(items, { type: "application/jsonl" });
}
