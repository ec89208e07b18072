// Offers the workspace's purchase in the card editor, as an activity with an amount and a currency.
import { currencyKeys, useCurrencies } from "../../../api/analytics/currencies";
import type { Card } from "../../../api/analytics/dashboards";
import { PURCHASE_ACTIVITY, PURCHASE_AMOUNT, PURCHASE_CURRENCY, purchaseRuleOf } from "../../../api/analytics/purchase";
import { usePurchase } from "../../../api/signals/meanings";
import { hasMetric, namesPurchase } from "./cards";
import type { SourceVocabulary } from "./fields";

const purchaseProperties = [
  { value: PURCHASE_AMOUNT, label: "Purchase amount", group: "Purchases" },
  { value: PURCHASE_CURRENCY, label: "Purchase currency", group: "Purchases" },
];

/** The keys with which a card counts purchases, unless it already names other events. */
function countingKeys(card: Card): Partial<Card> {
  if (card.type === "attribution") return { goals: card.goals ?? [PURCHASE_ACTIVITY] };
  if (card.type === "cohort") return { start: card.start ?? PURCHASE_ACTIVITY };
  return hasMetric(card) || card.type === "emails" ? { activities: card.activities ?? [PURCHASE_ACTIVITY] } : {};
}

/** A card keeps its own purchase, even if the workspace's has changed since. */
export function useCardPurchase(workspace: string, card: Card, vocabulary: SourceVocabulary) {
  const event = usePurchase(workspace);
  const readsSignals = !card.paths && !card.stages_of;
  const purchase = readsSignals ? (card.purchase ?? (event && purchaseRuleOf(event))) : undefined;
  const property = purchase?.currency ? PURCHASE_CURRENCY : undefined;
  const { currencies = [] } = useCurrencies(workspace, { activity: PURCHASE_ACTIVITY, purchase }, property, undefined);
  if (!purchase) return { known: vocabulary, complete: (next: Partial<Card>) => next };

  const { activities, names, properties } = vocabulary;
  const known: SourceVocabulary = {
    ...vocabulary,
    activities: [PURCHASE_ACTIVITY, ...activities],
    names: {
      ...names,
      title: (name) => (name === PURCHASE_ACTIVITY ? "Purchase (each order once)" : names.title(name)),
    },
    properties: [
      ...purchaseProperties,
      ...properties.filter(({ value }) => value !== PURCHASE_AMOUNT && value !== PURCHASE_CURRENCY),
    ],
  };

  /** Adds what a change needs. Choosing the amount also selects the purchases in the most common currency. */
  const complete = (next: Partial<Card>): Partial<Card> => {
    if (next.variable !== PURCHASE_AMOUNT || card.variable === PURCHASE_AMOUNT) {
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
