# Run with: sojourn journey test examples/connected/journeys/connected.test.yaml
tests:
  - test: the ticket can be closed before the invoice is paid
    customer: { email: ann@example.org }
    steps:
      - signal: zoho_crm.deal.won
        data: { id: "1001", deal_name: Acme, owner_email: sam@example.com }
      - { signal: zendesk.ticket.closed, expect: { stage: onboarding } }
      - { signal: zoho_books.invoice.paid, expect: { stage: recording, actions: [update, webhook] } }
      - result: { action: crm, is: done }
      - result: { action: owner, is: done, gives: { id: U1 } }
        expect: { stage: live, actions: [webhook] }

  - test: a person takes over if the CRM refuses the update
    customer: { email: bob@example.org }
    steps:
      - signal: zoho_crm.deal.won
        data: { id: "1002", deal_name: Globex, owner_email: sam@example.com }
      - { signal: zoho_books.invoice.paid }
      - { signal: zendesk.ticket.closed }
      - result: { action: crm, is: failed }
        expect: { stage: needs_attention, actions: [task] }
