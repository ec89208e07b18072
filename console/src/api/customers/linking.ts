// Linked identifiers: the workspace's settings, and the conflicts between customers.
import { call } from "../core/client";
import { Linking } from "../generated/sojourn/v1/linking_pb";
import { collectPages } from "../core/pages";
import { useApiQuery, useRead } from "../core/read";

export { type IdentitySettings, Linking, type MergeResponse } from "../generated/sojourn/v1/linking_pb";

/** The most conflicts that the console loads. */
export const MAX_LOADED_CONFLICTS = 1_000;

export const identifierText = (identifier?: { name: string; value: string }) =>
  identifier ? `${identifier.name}=${identifier.value}` : "";

export const useIdentity = (workspace: string) => useRead(Linking.method.getSettings, { workspace }, { every: 60_000 });

/** Scans all customers, so it runs only on request. The result is sorted newest first. */
export const useConflicts = (workspace: string) =>
  useApiQuery(
    ["identity conflicts", workspace],
    async (signal) => {
      const { items, next } = await collectPages(MAX_LOADED_CONFLICTS, async (pageToken) => {
        const page = await call(Linking.method.listConflicts, { workspace, pageToken }, signal);
        return { items: page.conflicts, next: page.nextPageToken };
      });
      return { conflicts: items.toSorted((a, b) => Number(b.at - a.at)), more: next !== "" };
    },
    { every: false },
  );
