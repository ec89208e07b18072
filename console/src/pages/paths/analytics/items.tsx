// Offers the fields of items in the card editor, such as the product and the total of each line of an order.
import type { Card } from "../../../api/analytics/dashboards";
import { DEFAULT_ITEM_LIST, type ItemList, useItemLists } from "../../../api/analytics/items";
import { usePurchase } from "../../../api/signals/meanings";
import { namesItems } from "./cards";
import { Select } from "./choosers";
import type { FormProps, SourceVocabulary } from "./fields";

export interface CardItems {
  lists: readonly ItemList[];
  /** The list that the card reads, or would read if it named an item's field. */
  current: ItemList | undefined;
}

export function useCardItems(workspace: string, card: Card): CardItems {
  const all = useItemLists(workspace, usePurchase(workspace))(() => true);
  // These cards credit whole purchases.
  const lists = card.type === "attribution" || card.type === "emails" ? [] : all;
  if (!namesItems(card)) return { lists, current: lists[0] };

  const source = card.items ?? DEFAULT_ITEM_LIST;
  const known = lists.find((list) => list.source === source);
  if (known) return { lists, current: known };
  const own = { source, label: "As in the dashboard’s file", fields: [] };
  return { lists: [own, ...lists], current: own };
}

export function withItemProperties(vocabulary: SourceVocabulary, { current }: CardItems): SourceVocabulary {
  const fields = (current?.fields ?? []).map((field) => ({ ...field, group: "Items" }));
  return { ...vocabulary, properties: [...fields, ...vocabulary.properties] };
}

/** Asks which list a card means, if there are several. */
export function ItemListField({ card, change, items }: FormProps & { items: CardItems }) {
  if (!namesItems(card) || items.lists.length < 2) return null;
  return (
    <Select
      label="List of items"
      value={items.current?.source}
      set={(source) => change({ items: source })}
      options={items.lists.map(({ source, label }) => ({ value: source, label }))}
    />
  );
}
