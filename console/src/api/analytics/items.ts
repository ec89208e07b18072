// The lists of items that cards can group and sum over, such as the products of an order.
import { fieldName, itemFieldsOf, type SignalType, useCatalogue } from "../signals/catalogue";
import { type BusinessEvent, useMeanings } from "../signals/meanings";

/** The list that a card reads unless its `items` names another. A gathered import has it. */
export const DEFAULT_ITEM_LIST = "event.items";
export const ITEM_TOTAL = "item.total";

export const isItemProperty = (property = "") => property.startsWith("item.");

export interface ItemList {
  /** A card's `items`. */
  source: string;
  label: string;
  /** The properties of its items. */
  fields: readonly { value: string; label: string }[];
  /** The property that has each line's amount. */
  total?: string;
  /** Whether it comes from the meaning of the workspace's purchase. */
  isOfPurchase?: boolean;
}

const purchaseItemFields = [
  { value: "item.name", label: "Product" },
  { value: "item.variant", label: "Variant" },
  { value: "item.quantity", label: "Item quantity" },
  { value: ITEM_TOTAL, label: "Item total" },
];

/** Shopify's exports have only "Fern - Large", so that is the one name which past and new orders share. */
const withFullNames = (items: string) =>
  `(${items}).map(i, {"full_name": i.variant == "" ? i.name : i.name + " - " + i.variant, ` +
  `"name": i.name, "variant": i.variant, "quantity": i.quantity, "total": has(i.total) ? i.total : null})`;

/** The items of a purchase, if its meaning has them. `preset` is that of its application. */
export function purchaseItemList({ fields }: Pick<BusinessEvent, "fields">, preset?: string): ItemList | undefined {
  const source = fields["items"];
  if (!source) return undefined;

  const list = {
    source,
    label: "Items of purchases",
    fields: purchaseItemFields,
    total: ITEM_TOTAL,
    isOfPurchase: true,
  };
  if (preset !== "shopify") return list;
  const fullName = { value: "item.full_name", label: "Product and variant" };
  return { ...list, source: withFullNames(source), fields: [fullName, ...purchaseItemFields] };
}

const USUAL_LIST_NAME = /(^|\.)(line_?)?(items|products|lines)$/i;
const LINE_TOTAL = /^item\.(line_?)?(total|amount|subtotal|revenue)$/i;

function receivedItemList(types: readonly SignalType[], path: string): ItemList {
  const received = types.flatMap((type) => itemFieldsOf(type, path));
  const names = received.filter(({ kind }) => kind !== "object" && kind !== "list").map((one) => fieldName(one.path));
  // The items of a list of texts or numbers have only their value.
  const fields = (received.length > 0 ? [...new Set(names)].toSorted() : ["value"]).map((name) => ({
    value: `item.${name}`,
    label: `${name} (in ${fieldName(path)})`,
  }));
  const totals = fields.map(({ value }) => value).filter((value) => LINE_TOTAL.test(value));
  const total = totals.includes(ITEM_TOTAL) ? ITEM_TOTAL : totals[0];
  return { source: `event.${fieldName(path)}`, label: fieldName(path), fields, total };
}

/** The lists in the data of these signal types, starting with those that are named like an order's. */
export function receivedItemLists(types: readonly SignalType[]): ItemList[] {
  const paths = types.flatMap(({ data }) => data.filter(({ kind }) => kind === "list").map(({ path }) => path));
  const rank = (path: string) => (USUAL_LIST_NAME.test(path) ? 0 : 1);
  return [...new Set(paths)].toSorted((a, b) => rank(a) - rank(b)).map((path) => receivedItemList(types, path));
}

/** Gives the lists of the purchase, if there is one, and of the signal types that `accepts` selects. */
export function useItemLists(workspace: string, purchase: BusinessEvent | undefined) {
  const types = useCatalogue(workspace).data?.types ?? [];
  const preset = useMeanings(workspace).data?.sources.find(({ name }) => name === purchase?.source)?.preset;
  const ofPurchase = purchase && purchaseItemList(purchase, preset);
  return (accepts: (type: string) => boolean): ItemList[] => [
    ...(ofPurchase ? [ofPurchase] : []),
    ...receivedItemLists(types.filter(({ type }) => accepts(type))),
  ];
}
