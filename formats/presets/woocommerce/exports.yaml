customers:
  identifier: woocommerce_id
  headings: [Customer ID, Customer User ID, User ID, ID]
  recognised_by: [user_login, user_registered]
# WooCommerce's own reports have no addresses. These are the headings of the extensions Advanced Order Export and
# WebToffee's Order Export & Order Import.
orders:
  help: >-
    In WordPress, export all orders with Advanced Order Export for WooCommerce, or with WebToffee’s Order Export & Order
    Import. Use English headings, and include the order’s ID and currency. If the shop has statuses of its own, such as
    Shipped, first name them in this connection’s settings.
  recognised_by: [Email (Billing), billing_email, Order Total Amount]
  columns:
    number: [Order Number, Order ID]
    id: [Order ID, Order Number]
    email: [Email (Billing), billing_email]
    woocommerce_id: [Customer User ID, Customer ID]
    time: [Order Date]
    total: [Order Total Amount, Order Total]
    currency: [Currency, Order Currency]
    status: [Order Status, Status]
    refunded: [Order Refund Amount, Refunded Total]
    created_via: [Created Via, "meta:_created_via"]
    item_name: [Item Name, Product Name]
    item_quantity: [Quantity, Item Quantity, Quantity (- Refund)]
    item_price: [Item Cost]
    item_total: [Order Line Total, Item Total]
    item_sku: [SKU, Item SKU]
  packed_items:
    heading: line_item_
    keys: { item_name: name, item_quantity: quantity, item_total: total, item_sku: sku }
  customer: [email, woocommerce_id]
  # A refunded order was paid first.
  leave_out:
    - { value: status, unless: [processing, completed, refunded, wc-processing, wc-completed, wc-refunded] }
  wholly_refunded: [refunded, wc-refunded]
  type: woocommerce.order.updated
  data:
    id: $id
    number: $number
    # The signal stands for the moment when the order was paid, whatever has happened to it since.
    status: processing
    total: $total
    currency: $currency
    total_refunded: $refunded
    created_via: $created_via
    refunds: []
    line_items:
      - { name: $item_name, sku: $item_sku, quantity: $item_quantity, total: $item_total }
  received:
    types: [woocommerce.order.created, woocommerce.order.updated]
    id: id
    number: number
    where:
      status: [processing, completed]
      is_edit: ["", "false"]
      is_old_order: ["", "false"]
