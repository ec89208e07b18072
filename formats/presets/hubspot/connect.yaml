steps:
  - In HubSpot, open the webhooks of your app, and enter this URL as the target.
  - Create a subscription for each event below.
  - If HubSpot does not offer hs_email_optout, have a workflow copy it to a property named unsubscribed, and subscribe to that.
needs_https: true
signs_url: true
secret:
  label: Client secret
  help: HubSpot shows it on the app’s Auth tab.
events:
  - name: Contact property changed
    type: hubspot.contact.propertyChange
    purpose: >-
      Keeps names, addresses and opt-outs current. Select email, firstname, lastname, hs_email_optout, hs_email_bad_address and
      hs_email_hard_bounce_reason_enum.
  - { name: Contact merged, type: hubspot.contact.merge, purpose: Keeps merged contacts one customer, rare: true }
  - { name: Contact deleted for privacy, type: hubspot.contact.privacyDeletion, purpose: Stops all messages, rare: true }
  - { name: Deal association changed, type: hubspot.deal.associationChange, purpose: Connects a deal to its contacts }
  - { name: Deal property changed, type: hubspot.deal.propertyChange, purpose: Reports a won deal. Select hs_is_closed_won. }
  - { name: Ticket association changed, type: hubspot.ticket.associationChange, purpose: Connects a ticket to its contacts }
  - { name: Ticket property changed, type: hubspot.ticket.propertyChange, purpose: Reports a solved ticket. Select closed_date. }
exports: >-
  HubSpot’s events have no email address. Import its export of contacts, with the column Record ID and their opt-outs, before you
  send anything.
