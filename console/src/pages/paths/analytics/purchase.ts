// Offers the workspace's purchase in the card editor, as an activity with an amount and a currency.
import { currencyKeys, useCurrencies } from "../../../api/analytics/currencies";
import type { Card } from "../../../api/analytics/dashboards";
import { ITEM_TOTAL, type ItemList } from "../../../api/analytics/items";
import { PURCHASE_ACTIVITY, PURCHASE_AMOUNT, PURCHASE_CURRENCY, purchaseRuleOf } from "../../../api/analytics/purchase";
import { usePurchase } from "../../../api/signals/meanings";
import { earlierProperty, hasMetric, namesItems, namesPurchase } from "./cards";
import type { SourceVocabulary } from "./fields";

const purchaseProperties = [
  { value: PURCHASE_AMOUNT, label: "Purchase amount", group: "Purchases" },
  { value: PURCHASE_CURRENCY, label: "Purchase currency", group: "Purchases" },
];
const boughtBefore = { value: earlierProperty(PURCHASE_ACTIVITY), label: "Had bought before", group: "Purchases" };

/** The keys with which a card counts purchases, unless it already names other events. */
function countingKeys(card: Card): Partial<Card> {
  if (card.type === "attribution") return { goals: card.goals ?? [PURCHASE_ACTIVITY] };
  if (card.type === "cohort") return { start: card.start ?? PURCHASE_ACTIVITY };
  return hasMetric(card) || card.type === "emails" ? { activities: card.activities ?? [PURCHASE_ACTIVITY] } : {};
}

export const hasPurchase = ({ activities }: SourceVocabulary) => activities.includes(PURCHASE_ACTIVITY);

/** A card keeps its own purchase, even if the workspace's has changed since. */
export function useCardPurchase(workspace: string, card: Card, vocabulary: SourceVocabulary, items?: ItemList) {
  const event = usePurchase(workspace);
  const readsSignals = !card.paths && !card.stages_of;
  const purchase = readsSignals ? (card.purchase ?? (event && purchaseRuleOf(event))) : undefined;
  const property = purchase?.currency ? PURCHASE_CURRENCY : undefined;
  const { currencies = [] } = useCurrencies(workspace, { activity: PURCHASE_ACTIVITY, purchase }, property, undefined);
  if (!purchase) return { known: vocabulary, complete: (next: Partial<Card>) => next };

  const { activities, names, properties } = vocabulary;
  const isReplaced = (property: string) =>
    [PURCHASE_AMOUNT, PURCHASE_CURRENCY, ...purchase.on.map(earlierProperty)].includes(property);
  const known: SourceVocabulary = {
    ...vocabulary,
    activities: [PURCHASE_ACTIVITY, ...activities],
    names: {
      ...names,
      title: (name) => (name === PURCHASE_ACTIVITY ? "Purchase (each order once)" : names.title(name)),
    },
    properties: [...purchaseProperties, boughtBefore, ...properties.filter(({ value }) => !isReplaced(value))],
  };

  const isAmount = (variable?: string) =>
    variable === PURCHASE_AMOUNT || (items?.isOfPurchase && variable === ITEM_TOTAL);

  /**
   * Adds what a change needs. The first use of their items selects the purchases, and choosing an amount selects those in
   * the most common currency.
   */
  const complete = (next: Partial<Card>): Partial<Card> => {
    if (!isAmount(next.variable) || isAmount(card.variable)) {
      if (items?.isOfPurchase && namesItems(next) && !namesItems(card) && hasMetric(card) && !card.terms)
        return { ...next, ...countingKeys({ ...card, ...next }), purchase };
      return namesPurchase(next) ? { ...next, purchase } : next;
    }
    const [currency] = currencies;
    const inCurrency = currency ? currencyKeys(currency, PURCHASE_CURRENCY, currencies.length === 1) : {};
    return {
      ...next,
      ...countingKeys({ ...card, ...next }),
      purchase,
      where: { ...inCurrency.where, ...card.where },
      unit: card.unit ?? inCurrency.unit,
    };
  };
  return { known, complete };
}
