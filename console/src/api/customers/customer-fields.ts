// The customer fields that pickers offer.
import { type ListSignalTypesResponse, fieldExpression } from "../signals/catalogue";

/** The identifiers and attributes that the workspace has received. Until there are any, the usual ones are offered. */
export function customerFields(catalogue: ListSignalTypesResponse | undefined) {
  const seen = [...(catalogue?.identifiers ?? []), ...(catalogue?.attributes ?? [])];
  const usual = seen.length === 0 ? ["id", "email", "name"] : ["id"];
  const examples = new Map([
    ...usual.map((name) => [`customer.${name}`, ""] as const),
    ...seen.map(({ path, example }) => [fieldExpression("customer", path), example] as const),
  ]);
  return [...examples]
    .map(([expression, example]) => ({ expression, example }))
    .toSorted((a, b) => a.expression.localeCompare(b.expression));
}
