steps:
  - In Zendesk’s Admin Center, open Apps and integrations → Webhooks, and create a webhook for Zendesk events with this URL.
  - Select the events below, and the user events for merges and changed identities.
needs_https: true
secret:
  label: Signing secret
  help: Zendesk shows it on the webhook’s page.
events:
  - { name: Ticket created, type: zendesk.ticket.created, purpose: Reports a new ticket }
  - { name: Ticket status changed, type: zendesk.ticket.status_changed, purpose: Reports that a ticket was solved }
  - { name: User created, type: zendesk.user.created, purpose: Connects Zendesk’s user to an email address }
exports: >-
  Ticket events have no email address. Import Zendesk’s export of users with their IDs, so that tickets reach the people whom it
  already knows.
