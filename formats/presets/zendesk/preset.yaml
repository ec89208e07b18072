title: Zendesk
description: React to support tickets, and open, update and comment on them.
url: https://${subdomain}.zendesk.com
settings:
  - { name: subdomain, description: "Your account's subdomain, without .zendesk.com" }
  - { name: client_id, description: The identifier of a confidential OAuth client }
  - { name: protect_addresses, default: "", description: "With true, your own users keep their addresses when this application has others. With false, it can replace them" }
  - { name: profiles, default: "true", description: "With true, events fill in the customer's name" }
credentials:
  client_secret: The OAuth client's secret
  webhook_secret: The webhook's signing secret
setup: >-
  Create a webhook for Zendesk events, or for a trigger that sends JSON with `type` (such as ticket.solved) and the
  requester’s `email`. Then provide its signing secret as the credential `webhook_secret`.
  Include the user events for creations, merges and changed identities.
