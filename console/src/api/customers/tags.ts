// The tags that customers have, and changes to them.
import { useMemo } from "react";
import { OperationError, clientSideError } from "../../format/api-error";
import { pluralise } from "../../format/numbers";
import { type Identifier, usePermissions } from "../../routing";
import { call, callWrite } from "../core/client";
import { collectPages } from "../core/pages";
import { refreshAll, useApiQuery, useRead } from "../core/read";
import { Customers, type TagCount, type TagFailure } from "../generated/sojourn/v1/customers_pb";

const MAX_CUSTOMERS_PER_REQUEST = 1_000;
const MAX_FAILURES_SHOWN = 10;
const CHANGE_TIMEOUT_MS = 60_000;

export function useCanChangeTags(): boolean {
  const can = usePermissions();
  return can("executions.act") && can("signals.send");
}

/** The tags of as many customers as one request examines. */
export function useTagSuggestions(workspace: string, when = true): string[] {
  const { data } = useRead(Customers.method.listTags, { workspace }, { every: false, when });
  return useMemo(() => data?.tags.map(({ tag }) => tag) ?? [], [data]);
}

async function countTags(workspace: string, signal: AbortSignal): Promise<TagCount[]> {
  const { items } = await collectPages(Infinity, async (pageToken) => {
    const page = await call(Customers.method.listTags, { workspace, pageToken }, signal);
    return { items: page.tags, next: page.nextPageToken };
  });

  const totals = new Map<string, TagCount>();
  for (const count of items) {
    const total = totals.get(count.key);
    if (total) total.customers += count.customers;
    else totals.set(count.key, count);
  }
  return [...totals.values()].toSorted((a, b) => a.key.localeCompare(b.key));
}

/** Every tag in use, with its number of customers. This reads all customers. */
export const useTagCounts = (workspace: string) =>
  useApiQuery(["tag counts", workspace], (signal) => countTags(workspace, signal), { every: false });

export interface TagChange {
  add?: string[];
  remove?: string[];
  actor: string;
}

export function throwOnCustomerFailures(failures: readonly TagFailure[]) {
  if (failures.length === 0) return;
  const title = `The change failed for ${pluralise(failures.length, "customer")}`;
  throw new OperationError({
    ...clientSideError(title, "Any other customers were changed. It is safe to try again."),
    unknown: failures.some(({ retry }) => retry),
    fields: failures
      .slice(0, MAX_FAILURES_SHOWN)
      .map(({ customer, reason }) => ({ field: customer?.value ?? "", description: reason })),
  });
}

/** Rejects with `OperationError` unless every customer's tags are as requested. */
export async function changeCustomerTags(workspace: string, selected: readonly Identifier[], change: TagChange) {
  const failures: TagFailure[] = [];
  for (let from = 0; from < selected.length; from += MAX_CUSTOMERS_PER_REQUEST) {
    const request = { workspace, customers: selected.slice(from, from + MAX_CUSTOMERS_PER_REQUEST), ...change };
    const response = await callWrite(Customers.method.changeTags, request, CHANGE_TIMEOUT_MS);
    failures.push(...response.failures);
  }
  void refreshAll();
  throwOnCustomerFailures(failures);
}

/** Rejects with `OperationError` unless every member's tags are as requested. */
export async function changeMemberTags(workspace: string, audience: string, change: TagChange) {
  const { items: failures } = await collectPages(Infinity, async (pageToken) => {
    const request = { workspace, audience, pageToken, ...change };
    const page = await callWrite(Customers.method.changeTags, request, CHANGE_TIMEOUT_MS);
    return { items: page.failures, next: page.nextPageToken };
  });
  void refreshAll();
  throwOnCustomerFailures(failures);
}
