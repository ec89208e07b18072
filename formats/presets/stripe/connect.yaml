steps:
  - In Stripe’s dashboard, open Developers → Webhooks, and add a destination with snapshot payloads.
  - Select the events below, and enter this URL as the endpoint.
needs_https: true
several_ids: true
secret:
  label: Signing secret
  help: Stripe shows it on the destination’s page. It starts with whsec_.
events:
  - { name: customer.created, type: stripe.customer.created, purpose: Connects Stripe’s customer to an email address }
  - { name: customer.updated, type: stripe.customer.updated, purpose: Keeps names and addresses current }
  - { name: customer.subscription.created, type: stripe.customer.subscription.created, purpose: Starts trial reminders, rare: true }
  - name: customer.subscription.updated
    type: stripe.customer.subscription.updated
    purpose: Follows a trial that is extended, paid for or cancelled
  - name: customer.subscription.trial_will_end
    type: stripe.customer.subscription.trial_will_end
    purpose: Starts reminders for trials that began before you connected
    rare: true
  - { name: customer.subscription.deleted, type: stripe.customer.subscription.deleted, purpose: Stops messages about the subscription }
  - { name: invoice.paid, type: stripe.invoice.paid, purpose: Counts revenue and stops payment reminders }
  - { name: charge.refunded, type: stripe.charge.refunded, purpose: Subtracts refunds from revenue, rare: true }
  - { name: refund.created, type: stripe.refund.created, purpose: Connects a guest’s refund to their Checkout payment, rare: true }
  - name: invoice_payment.paid
    type: stripe.invoice_payment.paid
    purpose: Connects a refund to its invoice, since API version 2025-03-31
    rare: true
  - { name: invoice.payment_failed, type: stripe.invoice.payment_failed, purpose: Starts payment reminders }
  - { name: invoice.voided, type: stripe.invoice.voided, purpose: Stops payment reminders, rare: true }
  - { name: invoice.marked_uncollectible, type: stripe.invoice.marked_uncollectible, purpose: Stops payment reminders, rare: true }
  - name: checkout.session.completed
    type: stripe.checkout.session.completed
    purpose: Reports one-time payments, and who declined promotional email in Checkout
    rare: true
  - name: checkout.session.async_payment_succeeded
    type: stripe.checkout.session.async_payment_succeeded
    purpose: Reports one-time payments that take days, such as bank debits
    rare: true
  - name: checkout.session.expired
    type: stripe.checkout.session.expired
    purpose: Records who declined it and then did not pay
    rare: true
exports: >-
  A subscription’s events have no email address. Import Stripe’s export of customers, so that they reach the people who signed
  up before today.
own_reminders:
  trial.updated: >-
    Stripe can send its own reminder before a trial ends. Check its billing settings, under Subscriptions and emails, or customers
    may get both.
  payment.failed: >-
    Stripe can send its own emails when a card payment fails. Turn them off in its billing settings, or customers will get both.
  payment.received: >-
    Stripe can send its own receipts. Turn them off in its settings for customer emails, or customers will get both.
# An invoice's PDF link is on the first host, and redirects to the second.
attachment_hosts: [pay.stripe.com, stripe-upload-api.s3.us-west-1.amazonaws.com]
