// Retention periods, and erasure from a file.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { callWrite } from "../core/client";
import { ErasureLists, type EraseRowRequestSchema } from "../generated/sojourn/v1/erasure_lists_pb";
import { type InactiveCustomer, Retention } from "../generated/sojourn/v1/retention_pb";

export { ErasureLists, type ErasureRow, RowOutcome } from "../generated/sojourn/v1/erasure_lists_pb";
export { type InactiveCustomer, Retention, type RetentionPolicy } from "../generated/sojourn/v1/retention_pb";

/** Counts what a period would delete now, in the whole workspace. Rejects with `OperationError`. */
export async function previewRetention(workspace: string, days: number, method = Retention.method.preview) {
  const examples: InactiveCustomer[] = [];
  for (let pageToken = ""; ;) {
    const page = await callWrite(method, { workspace, days, pageToken });
    examples.push(...page.examples);
    if (page.nextPageToken === "") return { ...page, days, examples };
    pageToken = page.nextPageToken;
  }
}

export type RetentionPreview = Awaited<ReturnType<typeof previewRetention>>;

/** Erases one row's customer, or says why not. Rejects with `OperationError`. */
export async function eraseRow(request: MessageInitShape<typeof EraseRowRequestSchema>) {
  for (let pageToken = request.pageToken ?? ""; ;) {
    const page = await callWrite(ErasureLists.method.erase, { ...request, pageToken });
    if (page.nextPageToken === "") return page;
    pageToken = page.nextPageToken;
  }
}
