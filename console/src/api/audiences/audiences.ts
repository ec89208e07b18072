// Audiences, broadcasts and lists, which share one service.
import { call } from "../core/client";
import type { AudienceCustomer, PreviewAudienceResponse } from "../generated/sojourn/v1/audience_definitions_pb";
import { Audiences } from "../generated/sojourn/v1/audiences_pb";
import { collectPages } from "../core/pages";

export * from "../generated/sojourn/v1/audience_definitions_pb";
export * from "../generated/sojourn/v1/audiences_pb";
export * from "../generated/sojourn/v1/broadcasts_pb";

/** The timeout of calls that examine every member, in milliseconds. */
export const COUNT_TIMEOUT_MS = 60_000;

const SAMPLE_SIZE = 10;
const counterKeys = ["customers", "members", "unknown", "unreadable", "errors", "added", "removed", "exits"] as const;

/** Adds up at most `pages` pages of a definition's preview. It is complete if `nextPageToken` is empty. */
export async function previewAudience(workspace: string, text: string, pages: number, signal: AbortSignal) {
  const read = (pageToken: string, samples: number) =>
    call(Audiences.method.preview, { workspace, text, samples, pageToken }, signal);
  const total: PreviewAudienceResponse = await read("", SAMPLE_SIZE);
  for (let count = 1; count < pages && total.nextPageToken !== ""; count += 1) {
    const page = await read(total.nextPageToken, SAMPLE_SIZE - total.samples.length);
    for (const counter of counterKeys) total[counter] += page[counter];
    total.samples.push(...page.samples);
    total.unreadableIn ||= page.unreadableIn;
    total.error ||= page.error;
    [total.nextPageToken, total.progress] = [page.nextPageToken, page.progress];
  }
  return total;
}

interface ListMembersOptions {
  most: number;
  from?: string;
  attributes?: boolean;
  signal?: AbortSignal;
}

export const listMembers = (workspace: string, name: string, { most, from, attributes, signal }: ListMembersOptions) =>
  collectPages<AudienceCustomer>(
    most,
    async (pageToken, wanted) => {
      const request = { workspace, name, attributes, pageToken, pageSize: Math.min(1_000, wanted) };
      const page = await call(Audiences.method.listMembers, request, signal);
      return { items: page.members, next: page.nextPageToken };
    },
    from,
  );
