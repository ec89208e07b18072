steps:
  - In Zoho Desk, open Setup → Developer Space → Webhooks, and add a webhook with this URL.
  - Select the events below. For ticket updates, include the previous state.
  - Edit this integration and enter the webhook’s ID under Advanced, so that your other webhooks’ tokens are refused.
events:
  - { name: Ticket added, type: zoho_desk.ticket.add, purpose: Connects a ticket to its author }
  - { name: Ticket updated, type: zoho_desk.ticket.update, purpose: Reports that a ticket was solved }
  - { name: Contact added, type: zoho_desk.contact.add, purpose: Connects Desk’s contact to an email address }
  - { name: Contact updated, type: zoho_desk.contact.update, purpose: Keeps names and addresses current }
