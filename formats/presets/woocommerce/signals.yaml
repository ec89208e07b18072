# Both order events can have any status, and `order.updated` repeats it at every edit. The hook adds `is_edit` and
# `is_old_order`, which tell such repeats apart. A line's name includes its variation.
- type: woocommerce.order.created
  title: Order created
  fields: [id, number, status, total, currency]
  customer: [email, woocommerce_id]
  means:
    order.placed:
      where: >-
        signal.data.status in ["processing", "completed"] && !(has(signal.data.is_edit) && signal.data.is_edit == true)
        && !(has(signal.data.is_old_order) && signal.data.is_old_order == true)
      order: string(signal.data.id)
      number: string(signal.data.number)
      total: 'signal.data.total == null ? null : double(signal.data.total)'
      currency: signal.data.currency
      items: >-
        signal.data.line_items.map(i, {"name": i.name, "variant": "", "quantity": i.quantity,
        "total": has(i.total) && i.total != null ? double(i.total) : null})
    order.fulfilled:
      where: >-
        signal.data.status == "completed" && !(has(signal.data.is_edit) && signal.data.is_edit == true)
        && !has(signal.data.refunds[0])
      order: string(signal.data.id)
      number: string(signal.data.number)
      total: 'signal.data.total == null ? null : double(signal.data.total)'
      currency: signal.data.currency
      items: >-
        signal.data.line_items.map(i, {"name": i.name, "variant": "", "quantity": i.quantity,
        "total": has(i.total) && i.total != null ? double(i.total) : null})
- type: woocommerce.order.updated
  title: Order updated
  fields: [id, number, status, total, currency]
  customer: [email, woocommerce_id]
  means:
    order.placed:
      where: >-
        signal.data.status in ["processing", "completed"] && !(has(signal.data.is_edit) && signal.data.is_edit == true)
        && !(has(signal.data.is_old_order) && signal.data.is_old_order == true)
      order: string(signal.data.id)
      number: string(signal.data.number)
      total: 'signal.data.total == null ? null : double(signal.data.total)'
      currency: signal.data.currency
      items: >-
        signal.data.line_items.map(i, {"name": i.name, "variant": "", "quantity": i.quantity,
        "total": has(i.total) && i.total != null ? double(i.total) : null})
    order.fulfilled:
      where: >-
        signal.data.status == "completed" && !(has(signal.data.is_edit) && signal.data.is_edit == true)
        && !has(signal.data.refunds[0])
      order: string(signal.data.id)
      number: string(signal.data.number)
      total: 'signal.data.total == null ? null : double(signal.data.total)'
      currency: signal.data.currency
      items: >-
        signal.data.line_items.map(i, {"name": i.name, "variant": "", "quantity": i.quantity,
        "total": has(i.total) && i.total != null ? double(i.total) : null})
    order.cancelled:
      where: signal.data.status == "cancelled"
      order: string(signal.data.id)
      number: string(signal.data.number)
      total: 'signal.data.total == null ? null : double(signal.data.total)'
      currency: signal.data.currency
    order.refunded:
      where: signal.data.status == "refunded" || has(signal.data.refunds[0])
      order: string(signal.data.id)
      number: string(signal.data.number)
- type: woocommerce.customer.created
  title: Customer created
  fields: [id, first_name, last_name]
  customer: [email, woocommerce_id]
- type: woocommerce.customer.updated
  title: Customer updated
  fields: [id, first_name, last_name]
  customer: [email, woocommerce_id]
