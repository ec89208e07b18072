steps:
  - In Shopify’s admin, open Settings → Notifications → Webhooks.
  - Create a webhook for each event below, with this URL and the format JSON.
  - If an app of yours sends the webhooks, also subscribe it to customer merges and to requests to redact a customer.
needs_https: true
screening:
  sample_header: x-shopify-test
secret:
  label: Signing key
  help: Shopify shows it below the list of webhooks. If an app of yours sends them, use the app’s client secret.
events:
  - { name: Order creation, type: shopify.orders.create, purpose: Counts revenue and stops checkout reminders }
  - { name: Order payment, type: shopify.orders.paid, purpose: Counts orders that are paid after they are placed }
  - { name: Order fulfillment, type: shopify.orders.fulfilled, purpose: Starts review requests }
  - { name: Order cancellation, type: shopify.orders.cancelled, purpose: Stops messages about the order and removes its revenue, rare: true }
  - { name: Order update, type: shopify.orders.updated, purpose: Follows edits to an order’s total, rare: true }
  - { name: Refund create, type: shopify.refunds.create, purpose: Stops messages about the order and subtracts the refund }
  - { name: Checkout creation, type: shopify.checkouts.create, purpose: Starts checkout reminders }
  - { name: Checkout update, type: shopify.checkouts.update, purpose: Keeps a reminder’s items current, rare: true }
  - { name: Customer creation, type: shopify.customers.create, purpose: Adds the customer }
  - { name: Customer update, type: shopify.customers.update, purpose: Keeps names and addresses current }
  - name: Customer email marketing consent update
    type: shopify.customers_email_marketing_consent.update
    purpose: Subscribes and unsubscribes
  - name: Customer SMS marketing consent update
    type: shopify.customers_marketing_consent.update
    purpose: Needed only if you send text messages
    rare: true
exports: >-
  Webhooks report only what happens from now on. Import Shopify’s export of customers for their names and opt-outs, and its
  export of orders for win-back and revenue.
own_reminders:
  checkout.updated: >-
    Shopify can send its own abandoned checkout emails. Turn them off in its marketing automations, or customers will get both.
