title: Zoho Desk
description: React to support tickets, and open, update and comment on them.
url: https://desk.${domain}
concurrency: 5
settings:
  - { name: region, default: com, description: "The suffix of your Zoho data centre, such as com, eu, in, com.au, jp or ca" }
  - { name: domain, default: "zoho.${region}", description: "Your Zoho domain. In Canada, set it to zohocloud.ca." }
  - { name: token_url, default: "https://accounts.${domain}/oauth/v2/token", description: The URL that issues access tokens }
  - { name: client_id, description: The ID of a Self Client from the Zoho API Console }
  - { name: org_id, description: Your Zoho Desk organisation ID }
  - { name: webhook_id, default: "", description: "The webhook's ID, once you have created it in Zoho Desk" }
  - { name: protect_addresses, default: "", description: "With true, your own users keep their addresses when this application has others. With false, it can replace them" }
  - { name: profiles, default: "true", description: "With true, events fill in the customer's name" }
credentials:
  client_secret: The Self Client's secret
  refresh_token: A refresh token with the scope Desk.tickets.ALL,Desk.contacts.UPDATE
setup: >-
  Add a webhook in Zoho Desk’s developer settings, for the ticket and contact events that you need. Link `zoho_desk_id`
  and `email`, because a ticket event may have only its contact’s ID. Replies and comments name only their ticket, so
  they need `Ticket_Add` and `Ticket_Update` too. To see what an update changed, have it include the previous state.
  Then set `webhook_id`, so that tokens for your other webhooks are refused.
