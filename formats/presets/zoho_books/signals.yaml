- type: zoho_books.invoice.sent
  title: Invoice sent
  fields: [invoice_id, invoice_number, status, total, balance, currency_code, due_date]
  customer: [email, zoho_books_id]
- type: zoho_books.invoice.partially_paid
  title: Invoice partly paid
  fields: [invoice_id, invoice_number, status, total, balance, currency_code, due_date]
  customer: [email, zoho_books_id]
- type: zoho_books.invoice.paid
  title: Invoice paid
  fields: [invoice_id, invoice_number, status, total, balance, currency_code, due_date]
  customer: [email, zoho_books_id]
  means:
    payment.received:
      where: signal.data.total != null && double(signal.data.total) > 0.0
      invoice: string(signal.data.invoice_id)
      total: 'signal.data.total == null ? null : double(signal.data.total)'
      currency: signal.data.currency_code
      link: signal.data.invoice_url
      recurring: 'has(signal.data.recurring_invoice_id) && !(signal.data.recurring_invoice_id in [null, ""])'
    invoice.closed:
      invoice: string(signal.data.invoice_id)
- type: zoho_books.invoice.overdue
  title: Invoice overdue
  fields: [invoice_id, invoice_number, status, total, balance, currency_code, due_date]
  customer: [email, zoho_books_id]
- type: zoho_books.invoice.void
  title: Invoice voided
  fields: [invoice_id, invoice_number, status, total, currency_code]
  customer: [email, zoho_books_id]
  means:
    invoice.closed:
      invoice: string(signal.data.invoice_id)
    order.updated:
      order: string(signal.data.invoice_id)
      cancelled: 'true'
- type: zoho_books.invoice.released
  title: Invoice settled elsewhere
  fields: [invoice, is_closed]
  customer: [email, zoho_books_id]
  means:
    invoice.released:
      invoice: signal.data.invoice
- type: zoho_books.estimate.sent
  title: Quote sent
  fields: [estimate_id, estimate_number, status, total]
  customer: [email, zoho_books_id]
- type: zoho_books.estimate.accepted
  title: Quote accepted
  fields: [estimate_id, estimate_number, status, total]
  customer: [email, zoho_books_id]
- type: zoho_books.estimate.declined
  title: Quote declined
  fields: [estimate_id, estimate_number, status, total]
  customer: [email, zoho_books_id]
- type: zoho_books.payment.paid
  title: Payment received
  fields: [payment_id, payment_number, amount, currency_code, payment_mode]
  customer: [zoho_books_id]
