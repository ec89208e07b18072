/** The fields that read a customer's orders: `purchases.count`, or `purchases.spent("90d")` in an audience. */

export const purchaseValues = {
  count: { title: "Number of orders", kind: "number" },
  spent: { title: "Amount spent", kind: "amount" },
  average: { title: "Average order value", kind: "amount" },
  first_at: { title: "First order", kind: "date" },
  last_at: { title: "Last order", kind: "date" },
} as const;

export type PurchaseValue = keyof typeof purchaseValues;

export interface PurchaseField {
  value: PurchaseValue;
  /** A duration; blank for all time. */
  within: string;
}

export const PURCHASE_PERIOD_PATTERN = String.raw`purchases\.(?:count|spent)\((?:"(?:\d+[smhdw])+"|(?:\d+[smhdw])+)\)`;

export const canHavePeriod = (value: PurchaseValue) => value === "count" || value === "spent";

const isPurchaseValue = (name: string): name is PurchaseValue => Object.hasOwn(purchaseValues, name);

export function parsePurchaseField(field: string): PurchaseField | undefined {
  const [, value = "", within = ""] = /^purchases\.(\w+)(?:\("?(\w+)"?\))?$/.exec(field) ?? [];
  return isPurchaseValue(value) ? { value, within } : undefined;
}

export const printPurchaseField = ({ value, within }: PurchaseField) =>
  `purchases.${value}${within !== "" && canHavePeriod(value) ? `(${within})` : ""}`;

/** The title and kind of the value that a field reads, if it is about orders. */
export function describePurchaseValue(field: string) {
  const parsed = parsePurchaseField(field);
  return parsed && purchaseValues[parsed.value];
}
