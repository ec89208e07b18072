// Batches, which apply one operation to every record that matches a filter.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { OperationError, clientSideError } from "../../format/api-error";
import { humaniseId } from "../../format/states";
import type { TitleLookup } from "../journeys/titles";
import { call, callWrite } from "../core/client";
import {
  type Batch,
  Batches,
  type BatchOperationSchema,
  BatchOutcome,
  type BatchResult,
  type StartBatchRequestSchema,
} from "../generated/sojourn/v1/batches_pb";
import { collectPages } from "../core/pages";

export * from "../generated/sojourn/v1/batches_pb";

export type Operation = NonNullable<MessageInitShape<typeof BatchOperationSchema>["operation"]>;

/** The server's default rate, in records per second. */
export const DEFAULT_RECORDS_PER_SECOND = 1_000;

/** The permissions that an operation needs, in addition to `executions.act`. */
export function operationPermissions(operation: Operation["case"]): readonly string[] {
  if (operation === "override") return ["executions.override"];
  if (operation === "migrate") return ["executions.override", "journeys.publish"];
  if (operation === "enrol") return ["journeys.publish"];
  return operation === "signal" ? ["signals.send"] : [];
}

/** Starts a batch and returns its number. Repeating the request's ID is safe. Rejects with `OperationError`. */
export async function startBatch(request: MessageInitShape<typeof StartBatchRequestSchema>): Promise<number> {
  const { batch, contentDiffers } = await callWrite(Batches.method.start, request);
  const number = Number(batch?.number);
  if (contentDiffers) {
    const advice = "Your first attempt succeeded, so the changes you made since were ignored. Check it under Batches.";
    throw new OperationError(clientSideError(`Batch ${number} has already started`, advice));
  }
  return number;
}

export function describeOperation({ operation: wrapped, filter }: Batch, titles: TitleLookup): string {
  const operation = wrapped?.operation;
  switch (operation?.case) {
    case "hold":
      return "Pause records";
    case "resume":
      return "Resume records";
    case "stop":
      return operation.value.outcome === undefined ? "Stop records" : `Stop as ${humaniseId(operation.value.outcome)}`;
    case "override":
      return `Move to ${titles.stage(filter?.journeys[0] ?? "", operation.value.to)}`;
    case "retry":
      return "Retry failed actions";
    case "skip":
      return "Skip failed actions";
    case "signal":
      return `Send ${operation.value.type}`;
    case "migrate":
      return `Migrate from version ${operation.value.fromVersion} to ${operation.value.toVersion}`;
    case "enrol": {
      const { broadcast, journey, audience } = operation.value;
      return broadcast
        ? `Broadcast “${titles.broadcast(broadcast)}”`
        : `Start ${titles.journey(journey)} for ${humaniseId(audience)}`;
    }
    default:
      return "Unknown operation";
  }
}

/** The number of records that the batch has reached. */
export const processedCount = ({ counts }: Batch) => (counts ? counts.done + counts.skipped + counts.refused : 0n);

/** The first `most` results, optionally only those with one outcome. */
export async function listResults(
  workspace: string,
  number: bigint,
  outcome: BatchOutcome = BatchOutcome.UNSPECIFIED,
  most = Number.POSITIVE_INFINITY,
  signal?: AbortSignal,
): Promise<{ results: BatchResult[]; more: boolean }> {
  const { items, next } = await collectPages(most, async (pageToken, wanted) => {
    const request = { workspace, number, outcome, pageSize: Math.min(1_000, wanted), pageToken };
    const page = await call(Batches.method.listResults, request, signal);
    return { items: page.results, next: page.nextPageToken };
  });
  return { results: items, more: next !== "" };
}
