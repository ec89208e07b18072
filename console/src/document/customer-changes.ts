/** Setting an attribute and unsubscribing. Both are signals that a journey sends to its own customer. */
import type { Value } from "./nodes";
import { isMap, valueAt } from "./values";

/** The type of a signal that only sets attributes, whether a person or a journey sends it. */
export const ATTRIBUTE_EDIT_TYPE = "console.attribute.edited";

/** The ready review request keeps the products that it has asked about here, to leave out their renewals. */
export const ASKED_PRODUCTS_ATTRIBUTE = "products_asked_about";

export const customerChanges = {
  set_attribute: { label: "Set attribute", type: ATTRIBUTE_EDIT_TYPE },
  unsubscribe: { label: "Unsubscribe", type: "email.unsubscribed" },
} as const;

export type CustomerChange = keyof typeof customerChanges;

export const isCustomerChange = (word: string): word is CustomerChange => Object.hasOwn(customerChanges, word);

/** With `awaited`, conditions can test that the change has been made. */
export const newCustomerChange = (change: CustomerChange, awaited?: string): Value => ({
  signal: { type: customerChanges[change].type, ...(awaited !== undefined && { await: awaited }) },
});

/** The change that a signal action's body makes, if it does nothing else. */
export function customerChangeOf(body: Value | undefined): CustomerChange | undefined {
  if (!isMap(body)) return undefined;

  const { type, await: _awaited, attributes, ...others } = body;
  if (Object.keys(others).length > 0) return undefined;
  if (type === customerChanges.unsubscribe.type && attributes === undefined) return "unsubscribe";
  const setsOne = attributes === undefined || (isMap(attributes) && Object.keys(attributes).length <= 1);
  return type === customerChanges.set_attribute.type && setsOne ? "set_attribute" : undefined;
}

/** The name and value of the attribute that such a body sets. */
export function attributeToSet(body: Value | undefined): [string, Value] | undefined {
  const attributes = valueAt(body, ["attributes"]);
  return Object.entries(isMap(attributes) ? attributes : {})[0];
}
