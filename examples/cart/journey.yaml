journey: abandoned_cart
title: Abandoned cart
description: Email shoppers who leave items behind, every three days until they buy.
reentry: { mode: after_exit }
variables:
  item: { type: text, from: signal.data.item, on: shop.cart.updated }
  items: { type: any, from: signal.data.items, on: shop.cart.updated } # each with a name, quantity, price and image
  total: { type: number, from: signal.data.total, on: [shop.cart.updated, shop.order.placed] }
entry:
  - on: shop.cart.updated
exit:
  - { on: shop.cart.emptied, outcome: emptied }
stages:
  - stage: shopping
    title: Shopping
    transitions:
      - { to: purchased, on: shop.order.placed }
      - { to: abandoned, after: 1h }
  - stage: abandoned
    title: Cart abandoned
    enter:
      - email: { to: "{{ customer.email }}", template: cart_saved }
    repeat:
      - every: 3d
        at_most: 3
        do:
          - email: { to: "{{ customer.email }}", template: cart_reminder }
    transitions:
      - { to: recovered, on: shop.order.placed }
      # Without `to`, the customer stays in the stage and the reminders keep their schedule.
      - on: shop.price.dropped
        where: signal.data.product == vars.item
        do:
          - email: { to: "{{ customer.email }}", template: cart_price_drop, with: { price: "{{ signal.data.price }}" } }
      - { to: lost, after: 14d }
  - { stage: purchased, title: Purchased, end: converted }
  - { stage: recovered, title: Recovered, end: converted }
  - { stage: lost, title: Lost, end: lost }
