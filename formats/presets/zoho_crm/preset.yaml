title: Zoho CRM
description: React to changes in CRM records, and create, update, tag and convert them.
url: https://www.zohoapis.${region}
concurrency: 5
settings:
  - { name: region, default: com, description: "The suffix of your Zoho data centre, such as com, eu, in, com.au, jp or ca" }
  - { name: domain, default: "zoho.${region}", description: "Your Zoho domain. In Canada, set it to zohocloud.ca." }
  - { name: token_url, default: "https://accounts.${domain}/oauth/v2/token", description: The URL that issues access tokens }
  - { name: client_id, description: The ID of a Self Client from the Zoho API Console }
  - { name: protect_addresses, default: "", description: "With true, your own users keep their addresses when this application has others. With false, it can replace them" }
  - { name: profiles, default: "true", description: "With true, events fill in the customer's name" }
credentials:
  client_secret: The Self Client's secret
  refresh_token: A refresh token with the scope ZohoCRM.modules.ALL
  webhook_secret: A token of your choice, which you also give to Zoho
setup: >-
  Add a webhook to a workflow rule, and send the secret in the header `X-Webhook-Token`. Give it a JSON body with
  `event` (such as deal.won), the record’s `id`, the customer’s `email` and any other fields that journeys need. For
  opt-outs, add rules for contacts and leads that run when Email Opt Out changes, and send `Email_Opt_Out` too. With the
  Notification API, watch that field and set `return_affected_field_values`. Deal events without a contact go to the
  contact that the deal’s other events name, so add a rule that sends `contact_id` when a deal is created or its contact changes.
  Watch `Email` too. When a lead is converted, send the event lead.converted with its `id` and the new `contact_id`.
  If a rule runs as soon as its record changes, send Modified Time as `occurred_at`, with its offset, as in 2026-03-05T09:30:00Z.
  Other workflow events are dated when they arrive.
