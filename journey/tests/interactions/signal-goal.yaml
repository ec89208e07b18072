journey: cart
goal:
  on: order.placed
  where: signal.data.status != "test"
  within: 7d
  amount: signal.data.total
  once_per: signal.data.id
entry: [{ on: [shop.cart, order.placed], where: "signal.type == 'shop.cart' || signal.data.status == 'partial'" }]
stages:
  - { stage: open, transitions: [{ to: reminded, after: 1h }] }
  - stage: reminded
    enter: [{ email: { to: "{{ customer.email }}", subject: Your cart, text: Hi } }]
    end: neutral
