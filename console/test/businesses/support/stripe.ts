// Stripe's events, with the fields and types of its current API version. Times are in milliseconds.

export interface Subscription {
  /** The owner's name, from which the IDs are derived. */
  of: string;
  trialEnd: number;
  hasCard?: boolean;
}

export interface Invoice {
  of: string;
  /** Distinguishes one customer's invoices. */
  number: number;
  /** In the currency's smallest unit. */
  amount: number;
  currency?: string;
  /** The address on the invoice. */
  email: string;
  createdAt: number;
  reason?: "subscription_create" | "subscription_cycle" | "subscription_update";
  isTest?: boolean;
  /** A local URL for its PDF. A test that attaches the PDF must give one. */
  pdfUrl?: string;
}

interface StripeObject {
  id: string;
  livemode: boolean;
}

const toSeconds = (time: number) => Math.floor(time / 1_000);

function event(type: string, time: number, object: StripeObject, previous?: object) {
  return {
    id: `evt_${type}_${object.id}_${toSeconds(time)}`,
    object: "event",
    api_version: "2026-04-22.dahlia",
    created: toSeconds(time),
    data: { object, ...(previous && { previous_attributes: previous }) },
    livemode: object.livemode,
    pending_webhooks: 1,
    request: { id: null, idempotency_key: null },
    type,
  };
}

export function customerEvent(type: "created" | "updated", of: string, email: string, time: number, previous?: object) {
  const customer = {
    id: `cus_${of}`,
    object: "customer",
    balance: 0,
    delinquent: false,
    email,
    invoice_settings: { default_payment_method: null },
    livemode: true,
    metadata: {},
    name: null,
    phone: null,
  };
  return event(`customer.${type}`, time, customer, previous);
}

/** Creates a customer that is a team. Its metadata names the account. */
export function teamCreatedEvent(of: string, email: string, metadata: object, time: number) {
  const created = customerEvent("created", of, email, time);
  return { ...created, data: { object: { ...created.data.object, metadata } } };
}

export function subscriptionEvent(
  type: "created" | "updated" | "deleted",
  { of, trialEnd, hasCard }: Subscription,
  time: number,
  changes: object = {},
  previous?: object,
) {
  const subscription = {
    id: `sub_${of}`,
    object: "subscription",
    cancel_at: null,
    cancel_at_period_end: false,
    canceled_at: null,
    collection_method: "charge_automatically",
    currency: "usd",
    customer: `cus_${of}`,
    default_payment_method: hasCard ? `pm_${of}` : null,
    default_source: null,
    items: { object: "list", data: [{ id: `si_${of}`, price: { id: "price_team", unit_amount: 4_900 }, quantity: 1 }] },
    livemode: true,
    status: "trialing",
    trial_end: toSeconds(trialEnd),
    ...changes,
  };
  return event(`customer.subscription.${type}`, time, subscription, previous);
}

const invoiceStatuses = { paid: "paid", payment_failed: "open", voided: "void", marked_uncollectible: "uncollectible" };

export const invoiceUrl = ({ of, number }: Invoice) => `https://invoice.stripe.com/i/acct_plotline/${of}${number}`;

export function invoiceEvent(type: keyof typeof invoiceStatuses, invoice: Invoice, time: number) {
  const { of, number, amount, currency = "usd", email, createdAt, reason = "subscription_cycle", isTest } = invoice;
  const paid = type === "paid" ? amount : 0;
  const object = {
    id: `in_${of}${number}`,
    object: "invoice",
    amount_due: amount,
    amount_paid: paid,
    amount_remaining: amount - paid,
    billing_reason: reason,
    created: toSeconds(createdAt),
    currency,
    customer: `cus_${of}`,
    customer_email: email,
    customer_name: null,
    hosted_invoice_url: invoiceUrl(invoice),
    invoice_pdf: invoice.pdfUrl ?? `${invoiceUrl(invoice)}/pdf`,
    livemode: !isTest,
    parent: { type: "subscription_details", subscription_details: { metadata: {}, subscription: `sub_${of}` } },
    status: invoiceStatuses[type],
    status_transitions: { finalized_at: toSeconds(createdAt), paid_at: type === "paid" ? toSeconds(time) : null },
    total: amount,
  };
  return event(`invoice.${type}`, time, object);
}

/** The events of a partial refund. Only the first connects the invoice with the payment that the refund names. */
export function refundEvents({ of, number, amount, currency = "usd" }: Invoice, refunded: number, time: number) {
  const paymentIntent = `pi_${of}${number}`;
  const payment = {
    id: `inpay_${of}${number}`,
    object: "invoice_payment",
    amount_paid: amount,
    currency,
    invoice: `in_${of}${number}`,
    livemode: true,
    payment: { type: "payment_intent", payment_intent: paymentIntent },
    status: "paid",
  };
  const charge = {
    id: `ch_${of}${number}`,
    object: "charge",
    amount,
    amount_refunded: refunded,
    currency,
    customer: `cus_${of}`,
    livemode: true,
    payment_intent: paymentIntent,
    refunded: false,
    status: "succeeded",
  };
  return [event("invoice_payment.paid", time, payment), event("charge.refunded", time, charge)];
}

/** A one-time payment in Checkout, which has no invoice. */
export function sessionEvent(type: "completed" | "async_payment_succeeded", of: string, isPaid: boolean, time: number) {
  const session = {
    id: `cs_${of}`,
    object: "checkout.session",
    amount_total: 9_900,
    currency: "usd",
    customer: null,
    customer_details: { email: `${of}@example.org`, name: null },
    invoice: null,
    invoice_creation: { enabled: false },
    livemode: true,
    mode: "payment",
    payment_intent: `pi_${of}`,
    payment_status: isPaid ? "paid" : "unpaid",
    status: "complete",
    subscription: null,
  };
  return event(`checkout.session.${type}`, time, session);
}
