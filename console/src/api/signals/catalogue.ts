// The signal catalogue: the types, fields and attributes that a workspace has received.
import {
  type ListSignalTypesResponse,
  SignalCatalogue,
  type SignalField,
  type SignalType,
} from "../generated/sojourn/v1/catalogue_pb";
import { type ReadState, useRead } from "../core/read";

export * from "../generated/sojourn/v1/catalogue_pb";

export const useCatalogue = (workspace: string, every = 15_000): ReadState<ListSignalTypesResponse> =>
  useRead(SignalCatalogue.method.listTypes, { workspace }, { every });

/** A catalogue path as it is written in a property: `cart["Due date"]` becomes `cart.Due date`. */
export const fieldName = (path: string) =>
  path.replaceAll(
    /\[("(?:[^"\\]|\\.)*")\]/g,
    (_, key: string, at: number) => `${at > 0 ? "." : ""}${JSON.parse(key) as string}`,
  );

/** A field as an expression names it: `customer.plan`, `signal.data["Due date"]`. */
export const fieldExpression = (root: "customer" | "signal.data", path: string) =>
  path.startsWith("[") ? `${root}${path}` : `${root}.${path}`;

/** The fields of a list's items, with paths relative to the item. The items of nested lists are left out. */
export function itemFieldsOf({ itemFields }: Pick<SignalType, "itemFields">, listPath: string): SignalField[] {
  const prefix = `${listPath}[]`;
  return itemFields.flatMap((field) => {
    const path = field.path.slice(prefix.length).replace(/^\./, "");
    const isNested = path.replaceAll(/"(?:[^"\\]|\\.)*"/g, '""').includes("[]");
    return field.path.startsWith(prefix) && !isNested ? [{ ...field, path }] : [];
  });
}
