// The purchase in cards. A card's `purchase` turns the signals that report an order into one event for each order.
import { amountOf, type BusinessEvent, keyOf } from "../signals/meanings";

/** The activity of those events, and their properties. */
export const PURCHASE_ACTIVITY = "(purchase)";
export const PURCHASE_AMOUNT = "event.purchase.amount";
export const PURCHASE_CURRENCY = "event.purchase.currency";

export interface PurchaseRule {
  on: readonly string[];
  where?: string;
  once_per?: string;
  amount?: string;
  currency?: string;
}

export const purchaseRuleOf = (event: BusinessEvent): PurchaseRule => ({
  on: event.on,
  where: event.revenueCondition || undefined,
  once_per: keyOf(event),
  amount: amountOf(event),
  currency: event.fields["currency"],
});
