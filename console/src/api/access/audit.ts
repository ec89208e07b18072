// Reads and exports the audit trail. Every read is itself recorded, so nothing here polls.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { call, stream } from "../core/client";
import { Audit, type AuditFilterSchema, type AuditRow } from "../generated/sojourn/v1/audit_pb";
import { collectPages } from "../core/pages";

export type { AuditRow };

export interface AuditQuery {
  workspace: string;
  filter: MessageInitShape<typeof AuditFilterSchema>;
}

const pageSize = 50;

/** A full page, unless it is the last. The server may return short ones. */
export async function readAuditPage(query: AuditQuery, from: string, signal: AbortSignal) {
  const { items, next } = await collectPages(
    pageSize,
    async (pageToken, limit) => {
      const page = await call(Audit.method.list, { ...query, pageToken, limit }, signal);
      return { items: page.rows, next: page.nextPageToken };
    },
    from,
  );
  return { rows: items, next };
}

/** The file exactly as the server wrote it, so that its checksum holds. */
export async function exportAudit(query: AuditQuery): Promise<Blob> {
  const parts: string[] = [];
  for await (const { lines } of stream(Audit.method.export, query, new AbortController().signal)) parts.push(lines);
  return new Blob(parts, { type: "application/jsonl" });
}
