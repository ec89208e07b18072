# The meanings of built-in presets that have changed since 0.6.0, as they were then.
shopify:
  - type: shopify.checkouts.create
    means:
      checkout.updated:
        where: '!has(signal.data.completed_at) || signal.data.completed_at == null'
        total: 'signal.data.total_price == null ? null : double(signal.data.total_price)'
        currency: >-
          has(signal.data.presentment_currency) && signal.data.presentment_currency != null
          ? signal.data.presentment_currency : signal.data.currency
        link: signal.data.abandoned_checkout_url
        items: >-
          signal.data.line_items.map(i, {"name": i.title,
          "variant": has(i.variant_title) && i.variant_title != null ? i.variant_title : "", "quantity": i.quantity,
          "total": has(i.price) && i.price != null ? double(i.price) * i.quantity : null})
  - type: shopify.checkouts.update
    means:
      checkout.updated:
        where: '!has(signal.data.completed_at) || signal.data.completed_at == null'
        total: 'signal.data.total_price == null ? null : double(signal.data.total_price)'
        currency: >-
          has(signal.data.presentment_currency) && signal.data.presentment_currency != null
          ? signal.data.presentment_currency : signal.data.currency
        link: signal.data.abandoned_checkout_url
        items: >-
          signal.data.line_items.map(i, {"name": i.title,
          "variant": has(i.variant_title) && i.variant_title != null ? i.variant_title : "", "quantity": i.quantity,
          "total": has(i.price) && i.price != null ? double(i.price) * i.quantity : null})
stripe:
  - type: stripe.invoice.paid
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
  - type: stripe.customer.subscription.created
    means:
      trial.updated:
        where: >-
          signal.data.status == "trialing" && (!has(signal.data.cancel_at) || signal.data.cancel_at == null)
          && (!has(signal.data.cancel_at_period_end) || signal.data.cancel_at_period_end != true)
        test: signal.data.livemode == false
        subscription: signal.data.id
        trial_end: 'signal.data.trial_end == null ? null : timestamp(signal.data.trial_end)'
        has_payment_method: >-
          (has(signal.data.default_payment_method) && signal.data.default_payment_method != null)
          || (has(signal.data.default_source) && signal.data.default_source != null)
  - type: stripe.customer.subscription.updated
    means:
      trial.updated:
        where: >-
          signal.data.status == "trialing" && (!has(signal.data.cancel_at) || signal.data.cancel_at == null)
          && (!has(signal.data.cancel_at_period_end) || signal.data.cancel_at_period_end != true)
        test: signal.data.livemode == false
        subscription: signal.data.id
        trial_end: 'signal.data.trial_end == null ? null : timestamp(signal.data.trial_end)'
        has_payment_method: >-
          (has(signal.data.default_payment_method) && signal.data.default_payment_method != null)
          || (has(signal.data.default_source) && signal.data.default_source != null)
      subscription.cancelled:
        where: >-
          signal.data.status in ["canceled", "incomplete_expired"] || (has(signal.data.cancel_at) && signal.data.cancel_at != null)
          || (has(signal.data.cancel_at_period_end) && signal.data.cancel_at_period_end == true)
        test: signal.data.livemode == false
        subscription: signal.data.id
  - type: stripe.customer.subscription.trial_will_end
    means:
      trial.updated:
        where: >-
          signal.data.status == "trialing" && (!has(signal.data.cancel_at) || signal.data.cancel_at == null)
          && (!has(signal.data.cancel_at_period_end) || signal.data.cancel_at_period_end != true)
        test: signal.data.livemode == false
        subscription: signal.data.id
        trial_end: 'signal.data.trial_end == null ? null : timestamp(signal.data.trial_end)'
        has_payment_method: >-
          (has(signal.data.default_payment_method) && signal.data.default_payment_method != null)
          || (has(signal.data.default_source) && signal.data.default_source != null)
      subscription.cancelled:
        where: >-
          signal.data.status in ["canceled", "incomplete_expired"] || (has(signal.data.cancel_at) && signal.data.cancel_at != null)
          || (has(signal.data.cancel_at_period_end) && signal.data.cancel_at_period_end == true)
        test: signal.data.livemode == false
        subscription: signal.data.id
  - type: stripe.customer.subscription.deleted
    means:
      subscription.cancelled:
        test: signal.data.livemode == false
        subscription: signal.data.id
