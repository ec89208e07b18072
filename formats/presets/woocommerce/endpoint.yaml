auth:
  basic: { username: "${consumer_key}" }
error: body.message
result: '{"id": body.id}'
operations:
  update:
    description: Update a customer or order
    inputs:
      record: { default: customers, description: "customers or orders. Default: customers" }
      id: The record's numeric ID
      fields: { type: map, description: "The new values, such as status or meta_data" }
    method: PUT
    path: /{{ record }}/{{ id }}
    json: fields
    order_by: [record, id]
  add_note:
    description: Add a private note to an order
    inputs:
      id: The order's numeric ID
      text: The note
    path: /orders/{{ id }}/notes
    json: { note: "{{ text }}" }
    order_by: ['"orders"', id]
  create_coupon:
    description: Create a coupon that can be used once. The result has its `code`.
    inputs:
      code: The code that the customer enters
      amount: The discount
      type: { default: percent, description: "percent, fixed_cart or fixed_product. Default: percent" }
      expires: { optional: true, description: "The date on which it expires, such as 2026-12-31" }
    path: /coupons
    json: { code: "{{ code }}", amount: "{{ amount }}", discount_type: "{{ type }}", date_expires: "{{ expires }}", usage_limit: 1 }
    result: '{"id": body.id, "code": body.code}'
  get_order:
    description: Read an order's `status`, `total` and `currency`
    inputs:
      id: The order's numeric ID
    method: GET
    path: /orders/{{ id }}
    result: '{"status": body.status, "total": body.total, "currency": body.currency}'
    order_by: ['"orders"', id]
