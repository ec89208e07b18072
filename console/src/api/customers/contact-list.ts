// Customers with their tags, topics and consent, as a file that can be imported again.
import { OperationError } from "../../format/api-error";
import { call } from "../core/client";
import { toApiError } from "../core/errors";
import { collectPages } from "../core/pages";
import { Customers } from "../generated/sojourn/v1/customers_pb";
import { startDownload } from "./start-download";

/** The headings and rows for an audience's members, or else for all customers. Rejects with `OperationError`. */
export async function fetchContactList(workspace: string, audience = ""): Promise<string[][]> {
  await startDownload(workspace, audience === "" ? "CUSTOMERS" : "AUDIENCE_MEMBERS", audience);

  const ranks = new Map<string, number>();
  const { items: rows } = await collectPages(Infinity, async (pageToken) => {
    const page = await call(Customers.method.listRows, { workspace, audience, pageToken });
    for (const [heading, rank] of Object.entries(page.headings))
      ranks.set(heading, Math.min(rank, ranks.get(heading) ?? rank));
    return { items: page.rows.map(({ cells }) => new Map(Object.entries(cells))), next: page.nextPageToken };
  }).catch((error: unknown) => Promise.reject(new OperationError(toApiError(error))));

  const headings = [...ranks]
    .toSorted(([a, rankOfA], [b, rankOfB]) => rankOfA - rankOfB || (a < b ? -1 : 1))
    .map(([heading]) => heading);
  return [headings, ...rows.map((cells) => headings.map((heading) => cells.get(heading) ?? ""))];
}
