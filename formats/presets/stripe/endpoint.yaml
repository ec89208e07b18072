auth:
  header: { name: Authorization, scheme: Bearer }
retry: 'has(headers["stripe-should-retry"]) ? headers["stripe-should-retry"] == "true" : status == 409 || status >= 500'
error: body.error.message
result: '{"id": body.id}'
operations:
  update:
    description: Update a customer, subscription or invoice
    inputs:
      record:
        description: The collection, such as customers, subscriptions or checkout/sessions
        slashes: true
      id: The object's ID
      fields: { type: map, description: "The new values, such as metadata" }
    path: /v1/{{ record }}/{{ id }}
    headers: { Idempotency-Key: "{{ idempotency_key }}" }
    form: fields
    order_by: [record, id]
  create:
    description: Create an object. The result has its `id`, and its `url` if it has one.
    inputs:
      record:
        description: The collection, such as customers or billing_portal/sessions
        slashes: true
      fields: { type: map, description: The values }
    path: /v1/{{ record }}
    headers: { Idempotency-Key: "{{ idempotency_key }}" }
    form: fields
    result: 'has(body.url) ? {"id": body.id, "url": body.url} : {"id": body.id}'
  get_invoice:
    description: Read an invoice's `status`, `amount_due` and payment `url`
    inputs:
      id: The invoice's ID
    method: GET
    path: /v1/invoices/{{ id }}
    result: '{"status": body.status, "amount_due": body.amount_due, "url": body.hosted_invoice_url}'
    order_by: ['"invoices"', id]
