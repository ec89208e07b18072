title: HubSpot
description: React to changes in contacts, companies, deals and tickets, and create and update them.
url: https://api.hubapi.com
rate: 10
settings:
  - { name: protect_addresses, default: "", description: "With true, your own users keep their addresses when this application has others. With false, it can replace them" }
  - { name: profiles, default: "true", description: "With true, events fill in the customer's name" }
credentials:
  token: The app's access token, with read and write scopes for the objects that you use
  webhook_secret: The app's client secret
setup: >-
  Set the URL as the target of your app’s webhooks. For addresses, opt-outs and bounces, subscribe to
  `contact.merge`, `contact.privacyDeletion` and changes of the contact properties `email`, `hs_email_optout`, `hs_email_bad_address`
  and `hs_email_hard_bounce_reason_enum`. If HubSpot does not offer `hs_email_optout`, have a workflow copy it to a
  property named `unsubscribed`, and subscribe to that. These events have only the contact’s ID, so link `hubspot_id`
  and `email`, and import both for your existing contacts. For deals and tickets to reach their contacts, also subscribe to
  `deal.associationChange` and `ticket.associationChange`. A workflow can post to the URL followed by `/NAME`, with your
  app’s request signature and a custom body that has `contact_id`, `email`, `deal_id` or `ticket_id`. Its signal is
  `hubspot.workflow.NAME`.
