// Keeps a ready-made report to one currency, because amounts are never converted.
import { clientSideError } from "../../format/api-error";
import { type Card, CardHeadingKind, useCards } from "./dashboards";

export type CurrencyKeys = Pick<Card, "where" | "unit">;

const parentOf = (property: string) => property.slice(0, property.lastIndexOf(".") + 1);

/** The property that has an amount's currency: the one beside it, or else the nearest above it. */
export const findCurrencyProperty = (amount: string, properties: readonly string[]) =>
  properties
    .filter(
      (property) =>
        /\.((order.?)?currency(.?code)?|w[aä]hrung|devise)$/i.test(property) && amount.startsWith(parentOf(property)),
    )
    .toSorted((a, b) => parentOf(b).length - parentOf(a).length)[0];

/** The keys of a card that adds only this currency. If no other is in use, amounts without a currency count too. */
export function currencyKeys(currency: string, property: string, isOnlyCurrency = false): CurrencyKeys {
  const isCode = /^[a-z]{3}$/i.test(currency);
  return {
    where: { [property]: isOnlyCurrency ? [currency, null] : currency },
    unit: isCode ? { currency: currency.toUpperCase() } : { suffix: currency },
  };
}

/** Stripe sends amounts in a currency's smallest unit, such as cents, so they must not get its symbol. */
export function adjustUnitForStripe(keys: CurrencyKeys, purchase = ""): CurrencyKeys {
  if (!purchase.startsWith("stripe.") || typeof keys.unit !== "object" || !keys.unit.currency) return keys;
  const { currency } = keys.unit;
  const { maximumFractionDigits } = new Intl.NumberFormat("en", { style: "currency", currency }).resolvedOptions();
  return { ...keys, unit: { suffix: `${currency} ${maximumFractionDigits === 2 ? "cents" : "minor units"}` } };
}

/** The values of a purchase's currency property, most frequent first. They are `undefined` until they are known. */
export function useCurrencies(
  workspace: string,
  { activity = "", purchase }: Pick<Card, "purchase"> & { activity: string | undefined },
  property: string | undefined,
  period: string | undefined,
) {
  const card: Card = {
    title: "Currencies",
    type: "bar",
    metric: "events",
    purchase,
    activities: [activity],
    by: property,
    where: { [property ?? ""]: { not: null } },
  };
  const read = useCards({ workspace, cards: [card], period }, { every: false, when: property !== undefined });
  if (property === undefined) return { currencies: [] };

  const result = read.data?.result.cards[0];
  if (result?.error) return { error: clientSideError("The currencies could not be read", result.error) };
  const currencies = result?.rows
    .toSorted((a, b) => (b.cells[0]?.value ?? 0) - (a.cells[0]?.value ?? 0))
    .flatMap(({ heading }) => (heading?.kind === CardHeadingKind.VALUE ? [heading.label] : []));
  return { currencies, error: read.error };
}
