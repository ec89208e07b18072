# Expects the default JSON payload of an invoice, quote, sales order, contact, customer payment or credit note.
# The record's status ends the signal type.
verify:
  by: hmac-sha256
  given: headers["x-zoho-webhook-signature"]
  over: query_params + raw
each: [body.invoice, body.estimate, body.salesorder, body.contact, body.payment, body.customerpayment, body.creditnote]
type:
  - '"zoho_books.invoice." + body.invoice.status'
  - '"zoho_books.estimate." + body.estimate.status'
  - '"zoho_books.salesorder." + body.salesorder.status'
  - '"zoho_books.contact." + body.contact.status'
  - '"zoho_books.creditnote." + body.creditnote.status'
  - '"zoho_books.payment." + item.payment_status'
  - 'has(item.payment_id) ? "zoho_books.payment.paid" : null'
customer:
  # The other contact persons only receive a copy.
  email:
    - >-
      item.contact_persons_details == null ? null
        : item.contact_persons_details.filter(p, has(p.is_primary_contact) && p.is_primary_contact == true)[0].email
    - item.email
    - >-
      body.contact.contact_persons == null ? null
        : body.contact.contact_persons.filter(p, has(p.is_primary_contact) && p.is_primary_contact == true)[0].email
  zoho_books_id: [item.customer_id, item.contact_id]
time: [item.last_modified_time, item.updated_time]
# Within a second, a record's status only advances. Any other status, such as `sent` or `overdue`, is in the middle.
rank:
  - >-
    {"draft": 0, "pending_approval": 1, "approved": 2, "accepted": 4, "declined": 4, "partially_paid": 5,
     "partially_invoiced": 5, "paid": 6, "invoiced": 6, "closed": 7, "void": 8}[item.status]
  - 3
person:
  identifier: zoho_books_id
  protect_addresses:
    # If protect_addresses is set: - ${protect_addresses}
    - true # The default for new integrations.
  copied: '!has(body.contact)'
  as_of: [body.contact.last_modified_time, 'has(body.contact) ? null : has(item.created_time) ? item.created_time : 0']
profile:
  enabled:
    # If profiles is set: - ${profiles}
    - false
  set:
    first_name: >-
      body.contact.contact_persons == null ? null
        : body.contact.contact_persons.filter(p, has(p.is_primary_contact) && p.is_primary_contact == true)[0].first_name
    last_name: >-
      body.contact.contact_persons == null ? null
        : body.contact.contact_persons.filter(p, has(p.is_primary_contact) && p.is_primary_contact == true)[0].last_name
  # The name on an invoice may be the bookkeeper's or the company's.
  fill:
    first_name: >-
      item.contact_persons_details == null ? null
        : item.contact_persons_details.filter(p, has(p.is_primary_contact) && p.is_primary_contact == true)[0].first_name
    last_name: >-
      item.contact_persons_details == null ? null
        : item.contact_persons_details.filter(p, has(p.is_primary_contact) && p.is_primary_contact == true)[0].last_name
    name: 'has(item.contact_persons_details[0]) ? null : item.customer_name'
follow:
  # An invoice can pass to another contact before it is paid.
  - record: invoice
    id: body.invoice.invoice_id
    effect: 'body.invoice.status in ["paid", "void"] ? "close" : "take"'
    release_as: zoho_books.invoice.released
