// Downloads a table of the workspace's history, which the server writes as a file.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { call, stream } from "../core/client";
import { type ExportFormat, Exports, type StartExportRequestSchema } from "../generated/sojourn/v1/exports_pb";

export { ExportFormat, ExportTable } from "../generated/sojourn/v1/exports_pb";

export interface ExportProgress {
  rows: bigint;
  /** From 0 to 1. */
  progress: number;
}

export interface ExportedFile {
  content: Blob;
  rows: bigint;
  notes: string[];
  /** Where the next incremental export continues. */
  position: string;
}

export async function exportTable(
  request: MessageInitShape<typeof StartExportRequestSchema>,
  format: ExportFormat,
  report: (progress: ExportProgress) => void,
  signal: AbortSignal,
): Promise<ExportedFile> {
  const { cursor, position } = await call(Exports.method.start, request, signal);
  // Browsers move large blobs to disk, which they cannot do with arrays.
  const parts: Blob[] = [];
  for await (const part of stream(Exports.method.download, { workspace: request.workspace, cursor, format }, signal)) {
    if (part.data.length > 0) parts.push(new Blob([new Uint8Array(part.data)]));
    if (part.complete) return { content: new Blob(parts), rows: part.rows, notes: part.notes, position };
    report(part);
  }
  throw new ConnectError("the server ended the download before the file was complete", Code.Unavailable);
}
