steps:
  - In Zoho Books, open Settings → Automation → Workflow Rules, and create a rule that runs when an invoice is created or edited.
  - Give it a webhook with this URL and the default payload, and secure it with the secret token. That one rule sends all the events below.
# A customer is often a company, and one person can pay for several.
several_ids: true
secret:
  label: Secret token
  help: Enter it in the webhook, after choosing to secure it.
  chosen: true
events:
  - { name: Invoice sent, type: zoho_books.invoice.sent, purpose: Connects the payer to an email address }
  - { name: Invoice paid, type: zoho_books.invoice.paid, purpose: Counts revenue and tells onboarding about the payment }
  - { name: Invoice voided, type: zoho_books.invoice.void, purpose: Stops messages about the invoice, rare: true }
