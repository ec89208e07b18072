title: Stripe
description: React to payments, invoices and subscriptions, and update customers and subscriptions.
url: https://api.stripe.com
rate: 25
settings:
  - { name: protect_addresses, default: "", description: "With true, your own users keep their addresses when this application has others. With false, it can replace them" }
  - { name: profiles, default: "true", description: "With true, events fill in the customer's name and consent to promotions" }
  - { name: account_id_key, default: "", description: "If you bill teams, the key in a Stripe customer’s metadata that holds the team’s account ID. Billing addresses then identify nobody" }
credentials:
  token: A secret or restricted API key
  webhook_secret: The webhook endpoint's signing secret, which starts with whsec_
setup: >-
  Add a webhook destination with snapshot payloads, then provide its signing secret as the credential `webhook_secret`.
  Include `customer.created` and `customer.updated`, and link `stripe_id` and `email`, because payments and
  subscriptions have only the customer’s ID. For refunds and disputes to reach the customer, include
  `charge.succeeded`. If Checkout asks for consent to promotions, include
  `checkout.session.completed` and `checkout.session.expired`.
  Amounts are in the currency’s smallest unit, so 4900 means $49.00. A free trial also raises `invoice.paid`, so test
  `signal.data.total > 0` to wait for a purchase.
