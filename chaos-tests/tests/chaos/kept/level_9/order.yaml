journey: order
entry: [{ on: shop.order, at_most: 100 }]
stages:
  - stage: placed
    transitions: [{ to: refunded, on: shop.refund }]
  - { stage: refunded, end: lost }
