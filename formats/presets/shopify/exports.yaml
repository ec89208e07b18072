customers:
  identifier: shopify_id
  headings: [Customer ID, Shopify Customer ID, ID]
  digits: [12, 14]
  recognised_by: [Accepts Email Marketing, Accepts SMS Marketing, Default Address Zip, Default Address Country Code]
# The export has a row for each item, and most of an order's values only on the first. Only exports by apps have the customer's ID.
orders:
  help: In Shopify, open Orders, choose Export, and export all orders as a plain CSV file.
  recognised_by: [Lineitem name, Lineitem quantity]
  columns:
    number: [Name]
    id: [Id]
    email: [Email]
    shopify_id: [Customer ID]
    time: [Created at]
    total: [Total]
    currency: [Currency]
    status: [Financial Status]
    refunded: [Refunded Amount]
    source: [Source]
    tags: [Tags]
    cancelled_at: [Cancelled at]
    payment_method: [Payment Method]
    item_name: [Lineitem name]
    item_quantity: [Lineitem quantity]
    item_price: [Lineitem price]
    item_sku: [Lineitem sku]
  customer: [email, shopify_id]
  leave_out:
    - { value: cancelled_at, reason: cancelled }
    - { value: status, contains: [voided, expired], reason: never paid }
    - { value: payment_method, contains: [bogus, for testing], reason: paid with the test gateway }
  wholly_refunded: [refunded]
  type: shopify.orders.create
  data:
    id: $id
    name: $number
    created_at: $time
    total_price: $total
    currency: $currency
    financial_status: $status
    total_refunded: $refunded
    source_name: $source
    tags: $tags
    order_status_url: null
    test: false
    line_items:
      - { title: $item_name, name: $item_name, variant_title: null, sku: $item_sku, quantity: $item_quantity, price: $item_price }
  received:
    types: [shopify.orders.create]
    id: id
    number: name
