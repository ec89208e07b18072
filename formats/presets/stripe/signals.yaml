# Amounts follow Stripe's own table of decimals, in which ISK and UGX have two. Since API version 2025-03-31, an invoice
# names its subscription under `parent`, and only `invoice_payment.paid` connects it with the payment that a refund names.
# Charges are no purchases of their own, because they repeat an invoice or a Checkout session.
- type: stripe.customer.created
  title: Customer created
  fields: [id, name]
  customer: [email, stripe_id]
- type: stripe.customer.updated
  title: Customer updated
  fields: [id, name]
  customer: [email, stripe_id]
- type: stripe.invoice.paid
  title: Invoice paid
  fields: [id, amount_due, amount_paid, total, currency, status, hosted_invoice_url, invoice_pdf]
  customer: [email, stripe_id]
  means:
    payment.received:
      where: signal.data.amount_paid != null && signal.data.amount_paid > 0
      test: signal.data.livemode == false
      invoice: signal.data.id
      subscription: >-
        has(signal.data.parent.subscription_details.subscription)
        ? signal.data.parent.subscription_details.subscription : signal.data.subscription
      total: >-
        signal.data.amount_paid == null ? null : double(signal.data.amount_paid)
        / (signal.data.currency in ["bhd", "jod", "kwd", "omr", "tnd"] ? 1000.0
        : signal.data.currency in ["bif", "clp", "djf", "gnf", "jpy", "kmf", "krw", "mga", "pyg", "rwf", "vnd", "vuv", "xaf", "xof", "xpf"]
        ? 1.0 : 100.0)
      currency: string(signal.data.currency).upperAscii()
      link: signal.data.hosted_invoice_url
      pdf: signal.data.invoice_pdf
      payment: signal.data.payment_intent
      recurring: >-
        has(signal.data.billing_reason)
        && signal.data.billing_reason in ["subscription", "subscription_cycle", "subscription_threshold"]
    invoice.closed:
      test: signal.data.livemode == false
      invoice: signal.data.id
      subscription: >-
        has(signal.data.parent.subscription_details.subscription)
        ? signal.data.parent.subscription_details.subscription : signal.data.subscription
# A one-time payment has no invoice unless the session asks for one. A bank debit completes the session unpaid.
- type: stripe.checkout.session.completed
  title: Checkout completed
  fields: [id, amount_total, currency, payment_status]
  customer: [email, stripe_id]
  means:
    payment.received:
      where: >-
        signal.data.mode == "payment" && signal.data.payment_status == "paid"
        && signal.data.amount_total != null && signal.data.amount_total > 0
        && (!has(signal.data.invoice) || signal.data.invoice == null)
        && (!has(signal.data.invoice_creation.enabled) || signal.data.invoice_creation.enabled != true)
      test: signal.data.livemode == false
      invoice: 'has(signal.data.payment_intent) && signal.data.payment_intent != null ? signal.data.payment_intent : signal.data.id'
      subscription: 'null'
      total: >-
        signal.data.amount_total == null ? null : double(signal.data.amount_total)
        / (signal.data.currency in ["bhd", "jod", "kwd", "omr", "tnd"] ? 1000.0
        : signal.data.currency in ["bif", "clp", "djf", "gnf", "jpy", "kmf", "krw", "mga", "pyg", "rwf", "vnd", "vuv", "xaf", "xof", "xpf"]
        ? 1.0 : 100.0)
      currency: string(signal.data.currency).upperAscii()
      link: 'null'
      pdf: 'null'
      recurring: 'false'
- type: stripe.checkout.session.async_payment_succeeded
  title: Checkout paid later
  fields: [id, amount_total, currency, payment_status]
  customer: [email, stripe_id]
  means:
    payment.received:
      where: >-
        signal.data.mode == "payment" && signal.data.payment_status == "paid"
        && signal.data.amount_total != null && signal.data.amount_total > 0
        && (!has(signal.data.invoice) || signal.data.invoice == null)
        && (!has(signal.data.invoice_creation.enabled) || signal.data.invoice_creation.enabled != true)
      test: signal.data.livemode == false
      invoice: 'has(signal.data.payment_intent) && signal.data.payment_intent != null ? signal.data.payment_intent : signal.data.id'
      subscription: 'null'
      total: >-
        signal.data.amount_total == null ? null : double(signal.data.amount_total)
        / (signal.data.currency in ["bhd", "jod", "kwd", "omr", "tnd"] ? 1000.0
        : signal.data.currency in ["bif", "clp", "djf", "gnf", "jpy", "kmf", "krw", "mga", "pyg", "rwf", "vnd", "vuv", "xaf", "xof", "xpf"]
        ? 1.0 : 100.0)
      currency: string(signal.data.currency).upperAscii()
      link: 'null'
      pdf: 'null'
      recurring: 'false'
- type: stripe.invoice_payment.paid
  title: Payment applied to an invoice
  fields: [invoice, amount_paid, currency]
  customer: [stripe_id]
  means:
    order.updated:
      order: signal.data.invoice
      payment: 'has(signal.data.payment.payment_intent) ? signal.data.payment.payment_intent : signal.data.payment.charge'
- type: stripe.invoice.payment_failed
  title: Invoice payment failed
  fields: [id, amount_due, amount_paid, currency, status, hosted_invoice_url, invoice_pdf]
  customer: [email, stripe_id]
  means:
    payment.failed:
      # If the first payment is declined, the subscription never starts and nothing is owed.
      where: '!has(signal.data.billing_reason) || signal.data.billing_reason != "subscription_create"'
      test: signal.data.livemode == false
      invoice: signal.data.id
      subscription: >-
        has(signal.data.parent.subscription_details.subscription)
        ? signal.data.parent.subscription_details.subscription : signal.data.subscription
      total: >-
        signal.data.amount_due == null ? null : double(signal.data.amount_due)
        / (signal.data.currency in ["bhd", "jod", "kwd", "omr", "tnd"] ? 1000.0
        : signal.data.currency in ["bif", "clp", "djf", "gnf", "jpy", "kmf", "krw", "mga", "pyg", "rwf", "vnd", "vuv", "xaf", "xof", "xpf"]
        ? 1.0 : 100.0)
      currency: string(signal.data.currency).upperAscii()
      link: signal.data.hosted_invoice_url
      pdf: signal.data.invoice_pdf
- type: stripe.invoice.voided
  title: Invoice voided
  fields: [id, amount_due, currency, status]
  customer: [email, stripe_id]
  means:
    invoice.closed:
      test: signal.data.livemode == false
      invoice: signal.data.id
      subscription: >-
        has(signal.data.parent.subscription_details.subscription)
        ? signal.data.parent.subscription_details.subscription : signal.data.subscription
- type: stripe.invoice.marked_uncollectible
  title: Invoice marked uncollectible
  fields: [id, amount_due, currency, status]
  customer: [email, stripe_id]
  means:
    invoice.closed:
      test: signal.data.livemode == false
      invoice: signal.data.id
      subscription: >-
        has(signal.data.parent.subscription_details.subscription)
        ? signal.data.parent.subscription_details.subscription : signal.data.subscription
# A trial whose `cancel_at` is after its end is still charged for, so it does not count as cancelled.
- type: stripe.customer.subscription.created
  title: Subscription created
  fields: [id, status, trial_end, cancel_at_period_end]
  customer: [stripe_id]
  means:
    trial.updated:
      where: >-
        signal.data.status == "trialing"
        && (!has(signal.data.cancel_at) || signal.data.cancel_at == null || signal.data.cancel_at > signal.data.trial_end)
        && (!has(signal.data.cancel_at_period_end) || signal.data.cancel_at_period_end != true)
      test: signal.data.livemode == false
      subscription: signal.data.id
      trial_end: 'signal.data.trial_end == null ? null : timestamp(signal.data.trial_end)'
      has_payment_method: >-
        (has(signal.data.default_payment_method) && signal.data.default_payment_method != null)
        || (has(signal.data.default_source) && signal.data.default_source != null)
    subscription.started:
      where: signal.data.status == "active"
      test: signal.data.livemode == false
      subscription: signal.data.id
- type: stripe.customer.subscription.updated
  title: Subscription updated
  fields: [id, status, previous_attributes.status, trial_end, cancel_at_period_end]
  customer: [stripe_id]
  means:
    trial.updated:
      where: >-
        signal.data.status == "trialing"
        && (!has(signal.data.cancel_at) || signal.data.cancel_at == null || signal.data.cancel_at > signal.data.trial_end)
        && (!has(signal.data.cancel_at_period_end) || signal.data.cancel_at_period_end != true)
      test: signal.data.livemode == false
      subscription: signal.data.id
      trial_end: 'signal.data.trial_end == null ? null : timestamp(signal.data.trial_end)'
      has_payment_method: >-
        (has(signal.data.default_payment_method) && signal.data.default_payment_method != null)
        || (has(signal.data.default_source) && signal.data.default_source != null)
    subscription.started:
      where: >-
        signal.data.status == "active" && has(signal.data.previous_attributes.status)
        && signal.data.previous_attributes.status in ["trialing", "incomplete", "paused"]
      test: signal.data.livemode == false
      subscription: signal.data.id
    subscription.cancelled:
      where: >-
        signal.data.status in ["canceled", "incomplete_expired"]
        || (has(signal.data.cancel_at) && signal.data.cancel_at != null
        && !(signal.data.status == "trialing" && has(signal.data.trial_end) && signal.data.cancel_at > signal.data.trial_end))
        || (has(signal.data.cancel_at_period_end) && signal.data.cancel_at_period_end == true)
      test: signal.data.livemode == false
      subscription: signal.data.id
    subscription.ended:
      where: signal.data.status in ["canceled", "incomplete_expired"]
      test: signal.data.livemode == false
      subscription: signal.data.id
- type: stripe.customer.subscription.trial_will_end
  title: Trial ending
  fields: [id, status, trial_end, cancel_at_period_end]
  customer: [stripe_id]
  means:
    trial.updated:
      where: >-
        signal.data.status == "trialing"
        && (!has(signal.data.cancel_at) || signal.data.cancel_at == null || signal.data.cancel_at > signal.data.trial_end)
        && (!has(signal.data.cancel_at_period_end) || signal.data.cancel_at_period_end != true)
      test: signal.data.livemode == false
      subscription: signal.data.id
      trial_end: 'signal.data.trial_end == null ? null : timestamp(signal.data.trial_end)'
      has_payment_method: >-
        (has(signal.data.default_payment_method) && signal.data.default_payment_method != null)
        || (has(signal.data.default_source) && signal.data.default_source != null)
    subscription.cancelled:
      where: >-
        signal.data.status in ["canceled", "incomplete_expired"]
        || (has(signal.data.cancel_at) && signal.data.cancel_at != null
        && !(signal.data.status == "trialing" && has(signal.data.trial_end) && signal.data.cancel_at > signal.data.trial_end))
        || (has(signal.data.cancel_at_period_end) && signal.data.cancel_at_period_end == true)
      test: signal.data.livemode == false
      subscription: signal.data.id
- type: stripe.customer.subscription.deleted
  title: Subscription ended
  fields: [id, status, trial_end, cancel_at_period_end]
  customer: [stripe_id]
  means:
    subscription.cancelled:
      test: signal.data.livemode == false
      subscription: signal.data.id
    subscription.ended:
      test: signal.data.livemode == false
      subscription: signal.data.id
- type: stripe.invoice.released
  title: Invoice settled elsewhere
  fields: [invoice, is_closed]
  customer: [email, stripe_id]
  means:
    invoice.released:
      invoice: signal.data.invoice
- type: stripe.subscription.released
  title: Ended subscription billed
  fields: [subscription, is_closed]
  customer: [email, stripe_id]
  means:
    subscription.released:
      subscription: signal.data.subscription
- type: stripe.trial.released
  title: Trial lapsed without a card
  fields: [trial_customer, is_closed]
  customer: [email, stripe_id]
  means:
    trial.lapsed: {}
- type: stripe.charge.refunded
  title: Charge refunded
  fields: [id, amount_refunded, currency]
  customer: [stripe_id]
  means:
    payment.refunded:
      invoice: >-
        has(signal.data.invoice) ? signal.data.invoice
        : has(signal.data.payment_intent) ? signal.data.payment_intent : signal.data.id
      refunded_total: >-
        signal.data.amount_refunded == null ? null : double(signal.data.amount_refunded)
        / (signal.data.currency in ["bhd", "jod", "kwd", "omr", "tnd"] ? 1000.0
        : signal.data.currency in ["bif", "clp", "djf", "gnf", "jpy", "kmf", "krw", "mga", "pyg", "rwf", "vnd", "vuv", "xaf", "xof", "xpf"]
        ? 1.0 : 100.0)
- type: stripe.charge.succeeded
  title: Charge succeeded
  fields: [id, amount, currency]
  customer: [stripe_id]
- type: stripe.refund.created
  title: Refund created
  fields: [id, amount, currency, reason, status]
  customer: [stripe_id]
  means:
    payment.refunded:
      where: signal.data.status == "succeeded"
      invoice: 'has(signal.data.payment_intent) ? signal.data.payment_intent : signal.data.charge'
      refund: signal.data.id
      refund_amount: >-
        signal.data.amount == null ? null : double(signal.data.amount)
        / (signal.data.currency in ["bhd", "jod", "kwd", "omr", "tnd"] ? 1000.0
        : signal.data.currency in ["bif", "clp", "djf", "gnf", "jpy", "kmf", "krw", "mga", "pyg", "rwf", "vnd", "vuv", "xaf", "xof", "xpf"]
        ? 1.0 : 100.0)
- type: stripe.charge.dispute.created
  title: Dispute opened
  fields: [id, amount, currency, reason, status]
  customer: [stripe_id]
- type: stripe.charge.dispute.closed
  title: Dispute closed
  fields: [id, amount, currency, reason, status]
  customer: [stripe_id]
