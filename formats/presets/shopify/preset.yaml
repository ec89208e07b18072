title: Shopify
description: React to checkouts, orders and customers, and tag customers and orders.
url: https://${shop}.myshopify.com
settings:
  - { name: shop, description: "Your store's subdomain, without .myshopify.com" }
  - { name: client_id, description: The client ID of an app from the Dev Dashboard that is installed on the store }
  - { name: api_version, default: 2026-07, description: The version of the Admin API }
  - { name: protect_addresses, default: "", description: "With true, your own users keep their addresses when this application has others. With false, it can replace them" }
  - { name: profiles, default: "true", description: "With true, events fill in the customer's name and consent to marketing" }
credentials:
  client_secret: The app's client secret
  webhook_secret: The app's client secret, or the signing key of webhooks that you create in the store's admin
setup: >-
  Subscribe to the topics that you need, in JSON format. For opt-outs, also subscribe to
  `customers_email_marketing_consent/update`, `customers_marketing_consent/update` (SMS) and `customers/update`. If the
  webhooks come from an app, add the compliance topic `customers/redact`. Refunds, fulfilments and disputes name
  only their order, so they need `orders/create` too.
  Add `customers/merge`, so that merged customers stay one person.
