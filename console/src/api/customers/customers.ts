// Customers by any of their identifiers, also while one is still being typed.
import { useEffect, useState } from "react";
import type { Identifier } from "../../routing";
import { call } from "../core/client";
import { toApiError } from "../core/errors";
import {
  Customers,
  type FindCustomersResponse,
  type FoundCustomer,
  type GetCustomerResponse,
} from "../generated/sojourn/v1/customers_pb";
import { type Read, useRead } from "../core/read";

const textOf = ({ name, value }: Identifier) => `${name}=${value}`.toLowerCase();

/** First identifiers of those that were found by another one: looking for them costs the server more than reading them. */
const keys = new Map<string, Identifier>();

/** Reads `name=value`; anything else is an email address. */
export function identifierOf(text: string): Identifier {
  const [, name, value] = /^([a-z][a-z0-9_.-]*)\s*=\s*(\S.*)$/i.exec(text.trim()) ?? [];
  return name && value ? { name, value } : { name: "email", value: text.trim() };
}

/** One customer, by any identifier. */
export async function getCustomer(
  workspace: string,
  customer: Identifier,
  signal?: AbortSignal,
): Promise<GetCustomerResponse> {
  const wanted = textOf(customer);
  const place = `${workspace} ${wanted}`;
  const get = ({ name, value }: Identifier) =>
    call(Customers.method.get, { workspace, customer: { name, value } }, signal);
  try {
    return await get(keys.get(place) ?? customer);
  } catch (error) {
    if (!toApiError(error).missing) throw error;
    const { customers } = await call(Customers.method.find, { workspace, prefix: wanted, limit: 100 }, signal);
    const key = customers.find(({ identifiers }) => identifiers.some((one) => textOf(one) === wanted))?.identifiers[0];
    if (!key) throw error;
    keys.set(place, key);
    return get(key);
  }
}

/** A text once it has not changed for a moment. */
export function useSettled(text: string, delay = 150): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), delay);
    return () => clearTimeout(timer);
  }, [text, delay]);
  return settled;
}

/** Those with an identifier that begins like the text, or like `name=value`. */
export function useFound(workspace: string, text: string, limit = 8): Read<FindCustomersResponse> {
  const prefix = useSettled(text.trim());
  return useRead(Customers.method.find, { workspace, prefix, limit }, { when: prefix !== "", every: false, keep: 2 });
}

/** The identifier that a text is the beginning of; else the first one. */
export function matching({ identifiers }: FoundCustomer, text: string): Identifier | undefined {
  const small = text.trim().toLowerCase();
  return (
    identifiers.find(({ value }) => value.toLowerCase().startsWith(small)) ??
    identifiers.find((one) => textOf(one).startsWith(small)) ??
    identifiers[0]
  );
}
