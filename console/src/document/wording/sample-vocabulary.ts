/** The vocabulary of a shop with Shopify, Stripe and Calendly, for tests. */
import type { BusinessEvent, MeaningField, Vocabulary } from "./vocabulary";

const field = (name: string, title: string, kind: string, key = false): MeaningField => ({ name, title, kind, key });

const purchaseFields = [
  field("items", "Items", "items"),
  field("total", "Total", "amount"),
  field("currency", "Currency", "currency"),
];
const orderFields = [field("order", "Order ID", "id", true), ...purchaseFields];

const TOTAL = "signal.data.total_price == null ? null : double(signal.data.total_price)";
const purchase = {
  total: TOTAL,
  currency: "signal.data.currency",
  items: 'signal.data.line_items.map(i, {"name": i.title, "variant": "", "quantity": i.quantity, "total": i.price})',
};

const event = (meaning: string, sentence: string, on: string[], rest: Partial<BusinessEvent>): BusinessEvent => ({
  meaning,
  sentence,
  on,
  source: on[0]?.split(".")[0] ?? "",
  condition: "",
  revenueCondition: rest.condition ?? "",
  fields: {},
  received: true,
  ...rest,
});

export const checkoutStarted = event(
  "checkout.updated",
  "Starts a checkout in Shopify",
  ["shopify.checkouts.create", "shopify.checkouts.update"],
  { condition: "!has(signal.data.completed_at) || signal.data.completed_at == null", fields: purchase },
);

export const orderPlaced = event("order.placed", "Places an order in Shopify", ["shopify.orders.create"], {
  revenueCondition: "!(has(signal.data.test) && signal.data.test == true)",
  fields: { ...purchase, order: "string(signal.data.id)" },
});

export const orderRefunded = event("order.refunded", "Gets a refund in Shopify", ["shopify.refunds.create"], {
  fields: { order: "string(signal.data.order_id)" },
});

export const invoicePaid = event("payment.received", "Pays an invoice in Stripe", ["stripe.invoice.paid"], {
  condition: "signal.data.amount_paid != null && signal.data.amount_paid > 0",
  fields: { invoice: "string(has(signal.data.invoice) ? signal.data.invoice : signal.data.id)" },
});

export const appointmentBooked = event("appointment.booked", "Books an appointment in Calendly", ["calendly.created"], {
  fields: { booking: "string(signal.data.uri)", start: "timestamp(signal.data.event.start_time)" },
});

export const sampleVocabulary: Vocabulary = {
  kinds: [
    { name: "checkout.updated", sentence: "Starts a checkout", fields: purchaseFields },
    { name: "order.placed", sentence: "Places an order", fields: orderFields },
    { name: "order.refunded", sentence: "Gets a refund", fields: orderFields },
    { name: "payment.received", sentence: "Pays an invoice", fields: [field("invoice", "Invoice ID", "id", true)] },
    {
      name: "appointment.booked",
      sentence: "Books an appointment",
      fields: [field("booking", "Booking ID", "id", true), field("start", "Start", "time")],
    },
  ],
  events: [checkoutStarted, orderPlaced, orderRefunded, invoicePaid, appointmentBooked],
  titles: new Map([
    ["shopify.checkouts.create", "Checkout started"],
    ["shopify.checkouts.update", "Checkout updated"],
    ["shopify.orders.create", "Order created"],
    ["stripe.invoice.paid", "Invoice paid"],
  ]),
};
