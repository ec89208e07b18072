steps:
  - In Zoho CRM, open Setup → Automation → Workflow Rules, and create a rule with a webhook for each event below.
  - Give each webhook this URL, the method POST, the token as the header X-Webhook-Token, and the event’s body as raw JSON.
  - If your deals have no Currency field, replace that merge field with your currency’s code, such as EUR.
secret:
  label: Token
  help: Add it to every webhook, as a custom header named X-Webhook-Token.
  chosen: true
events:
  - name: Deal won
    type: zoho_crm.deal.won
    purpose: Starts onboarding. Run it when a deal’s stage becomes Closed Won.
    body: |
      {
        "event": "deal.won",
        "id": "${!Deals.id}",
        "deal_name": "${!Deals.Deal_Name}",
        "amount": "${!Deals.Amount}",
        "currency": "${!Deals.Currency}",
        "owner_email": "${!Deals.Owner.email}",
        "contact_id": "${!Deals.Contact_Name.id}",
        "email": "${!Deals.Contact_Name.Email}",
        "first_name": "${!Deals.Contact_Name.First_Name}",
        "last_name": "${!Deals.Contact_Name.Last_Name}",
        "modified_time": "${!Deals.Modified_Time}",
        "occurred_at": "${!Deals.Modified_Time}"
      }
  - name: Contact changed
    type: zoho_crm.contact.updated
    purpose: Keeps names, addresses and opt-outs current. Run it when a contact is created or edited.
    body: |
      {
        "event": "contact.updated",
        "id": "${!Contacts.id}",
        "contact_id": "${!Contacts.id}",
        "email": "${!Contacts.Email}",
        "first_name": "${!Contacts.First_Name}",
        "last_name": "${!Contacts.Last_Name}",
        "Email_Opt_Out": "${!Contacts.Email_Opt_Out}",
        "modified_time": "${!Contacts.Modified_Time}",
        "occurred_at": "${!Contacts.Modified_Time}"
      }
exports: >-
  Webhooks report only what happens from now on. Import Zoho CRM’s export of contacts, with the columns Record Id and Email Opt Out,
  before you send anything.
