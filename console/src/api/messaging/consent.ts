// Which messages need consent, how many customers have given it, and recording it for a whole list.
import { clusterFeatureLevel } from "../access/session";
import { call, callWrite } from "../core/client";
import { collectPages } from "../core/pages";
import { refreshAll, useApiQuery } from "../core/read";
import { throwOnCustomerFailures } from "../customers/tags";
import { Customers } from "../generated/sojourn/v1/customers_pb";
import { Templates } from "./templates";

const PAGE_TIMEOUT_MS = 60_000;

/** The contact policy's `require_consent`. */
export type ConsentRequirement = "none" | "broadcasts" | "all";

/** What applies until a choice is saved. It changes when the upgrade to level 13 is finished. */
export const defaultConsentRequirement = (): ConsentRequirement => (clusterFeatureLevel() < 13 ? "none" : "broadcasts");

/** The customers with a tag, the members of an audience or, with neither, everyone. */
export interface CustomerGroup {
  tag?: string;
  audience?: string;
}

export interface ConsentTotals {
  subscribed: bigint;
  neverAsked: bigint;
}

/** Changes this one setting in the latest contact policy. */
export async function saveConsentRequirement(workspace: string, requirement: ConsentRequirement, actor: string) {
  const { parseDocument } = await import("yaml");
  const { policy } = await call(Templates.method.getContactPolicy, { workspace });
  const document = parseDocument(policy?.text ?? "");
  document.set("require_consent", requirement);
  await callWrite(Templates.method.putContactPolicy, { workspace, text: document.toString(), actor });
  void refreshAll();
}

async function countConsent(workspace: string, group: CustomerGroup, signal: AbortSignal): Promise<ConsentTotals> {
  const { items: pages } = await collectPages(Infinity, async (pageToken) => {
    const request = { workspace, ...group, pageToken };
    const page = await call(Customers.method.getConsentCounts, request, signal, PAGE_TIMEOUT_MS);
    return { items: page.counts ? [page.counts] : [], next: page.nextPageToken };
  });
  const total = (key: keyof ConsentTotals) => pages.reduce((sum, counts) => sum + counts[key], 0n);
  return { subscribed: total("subscribed"), neverAsked: total("neverAsked") };
}

/** Counting reads every customer, so it is not polled. */
export const useConsentTotals = (workspace: string, group: CustomerGroup, when = true) =>
  useApiQuery(
    ["consent totals", workspace, group.tag, group.audience],
    (signal) => countConsent(workspace, group, signal),
    { every: false, when },
  );

/** Subscribes those in the group who were never asked. Rejects with `OperationError` unless all of them are done. */
export async function recordConsent(workspace: string, group: CustomerGroup, actor: string) {
  const everyone = group.tag === undefined && group.audience === undefined;
  const { items: failures } = await collectPages(Infinity, async (pageToken) => {
    const request = { workspace, ...group, everyone, pageToken, actor };
    const page = await callWrite(Customers.method.recordConsent, request, PAGE_TIMEOUT_MS);
    return { items: page.failures, next: page.nextPageToken };
  }).finally(() => void refreshAll());
  throwOnCustomerFailures(failures);
}
