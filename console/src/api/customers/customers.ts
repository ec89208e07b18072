// Looks up customers by any of their identifiers, or by a prefix while the user types.
import { useEffect, useState } from "react";
import type { Identifier } from "../../routing";
import { call } from "../core/client";
import { toApiError } from "../core/errors";
import type { FindCustomersResponse, FoundCustomer, GetCustomerResponse } from "../generated/sojourn/v1/customers_pb";
import { type ReadState, useApiQuery } from "../core/read";

/** The search box is on every page, and the service's schema is large. */
const loadMethods = async () => (await import("./service")).Customers.method;

const cacheKeyOf = ({ name, value }: Identifier) => `${name}=${value}`.toLowerCase();

/** Caches the primary identifier of customers found by another one, because a direct read is cheaper than a search. */
const primaryIdentifiers = new Map<string, Identifier>();

/** Reads `name=value`; anything else is an email address. */
export function parseIdentifier(text: string): Identifier {
  const [, name, value] = /^([a-z][a-z0-9_.-]*)\s*=\s*(\S.*)$/i.exec(text.trim()) ?? [];
  return name && value ? { name, value } : { name: "email", value: text.trim() };
}

/** One customer, by any identifier. */
export async function getCustomer(
  workspace: string,
  customer: Identifier,
  signal?: AbortSignal,
): Promise<GetCustomerResponse> {
  const wanted = cacheKeyOf(customer);
  const place = `${workspace} ${wanted}`;
  const methods = await loadMethods();
  const get = ({ name, value }: Identifier) => call(methods.get, { workspace, customer: { name, value } }, signal);
  try {
    return await get(primaryIdentifiers.get(place) ?? customer);
  } catch (error) {
    if (!toApiError(error).missing) throw error;
    const { customers } = await call(methods.find, { workspace, prefix: wanted, limit: 100 }, signal);
    const key = customers.find(({ identifiers }) => identifiers.some((one) => cacheKeyOf(one) === wanted))
      ?.identifiers[0];
    if (!key) throw error;
    primaryIdentifiers.set(place, key);
    return get(key);
  }
}

/** Debounces `text` by `delay` milliseconds. */
export function useDebounced(text: string, delay = 150): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), delay);
    return () => clearTimeout(timer);
  }, [text, delay]);
  return settled;
}

/** Finds customers with an identifier that starts with `text`, which may have the form `name=value`. */
export function useCustomerSearch(workspace: string, text: string, limit = 8): ReadState<FindCustomersResponse> {
  const prefix = useDebounced(text.trim());
  return useApiQuery(
    ["customer search", workspace, prefix, limit],
    async (signal) => call((await loadMethods()).find, { workspace, prefix, limit }, signal),
    { when: prefix !== "", every: false, keep: 2 },
  );
}

/** The customer's identifier that starts with `text`, or else their first one. */
export function matchingIdentifier({ identifiers }: FoundCustomer, text: string): Identifier | undefined {
  const small = text.trim().toLowerCase();
  return (
    identifiers.find(({ value }) => value.toLowerCase().startsWith(small)) ??
    identifiers.find((one) => cacheKeyOf(one).startsWith(small)) ??
    identifiers[0]
  );
}
