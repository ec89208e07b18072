identity: { names: [email, visitor] }
versions:
  invoice: |
    journey: cart
    instance_key: signal.data.invoice
    goal: { on: invoice.paid, amount: signal.data.total }
    entry: [{ on: invoice.sent }]
    exit: [{ on: invoice.paid, outcome: converted }]
    stages:
      - { stage: open, transitions: [{ to: over, after: 1d }] }
      - { stage: over, end: neutral }
  experiment: |
    journey: cart
    goal: { on: order.placed, within: 7d }
    entry: [{ on: shop.cart }]
    stages:
      - { stage: open, transitions: [{ to: choose, after: 5d }] }
      - stage: choose
        split: { name: offer, groups: [{ group: a, share: 50, to: over }, { group: b, share: 50, to: over }] }
      - { stage: over, end: converted }
tests:
  - test: orders count after the end, each once, and only if they meet the condition
    customer: { email: a@x.test }
    steps:
      - signal: shop.cart
      - { after: 1h, expect: { status: completed, goal: none } }
      - { signal: order.placed, data: { id: 1, status: test, total: 9 }, expect: { goal: none } }
      - { signal: order.placed, data: { id: 2, status: paid, total: "20.50" }, expect: { goal: in_time, revenue: 20.5 } }
      - { after: 1d, signal: order.placed, data: { id: 2, status: paid, total: 21 }, expect: { revenue: 20.5 } }
      - { signal: order.placed, data: { id: 3, status: paid, total: 4 }, expect: { revenue: 24.5 } }
      - { after: 6d, signal: order.placed, data: { id: 4, status: paid, total: 100 }, expect: { goal: in_time, revenue: 24.5 } }

  - test: an order before the first message earns nothing
    customer: { email: a@x.test }
    steps:
      - signal: shop.cart
      - { after: 1m, signal: order.placed, data: { id: 1, status: paid, total: 9 }, expect: { goal: before_message, revenue: 0 } }

  - test: a message that is withdrawn is not the first
    customer: { email: a@x.test }
    steps:
      - { signal: shop.cart, attributes: { unsubscribed: true } }
      - { after: 1h, expect: { sent: [] } }
      - { signal: order.placed, data: { id: 1, status: paid, total: 9 }, expect: { goal: before_message } }

  - test: the period goes by event time
    customer: { email: a@x.test }
    steps:
      - signal: shop.cart
      - { after: 8d, signal: order.placed, time: -9d, data: { id: 1, status: paid, total: 1 }, expect: { goal: none } }
      - { signal: order.placed, data: { id: 2, status: paid, total: 2 }, expect: { goal: late, revenue: 0 } }
      - { signal: order.placed, time: -2d, data: { id: 3, status: paid, total: 4 }, expect: { goal: in_time, revenue: 4 } }

  - test: an order does not count for the execution that it starts
    customer: { email: a@x.test }
    steps:
      - { signal: order.placed, data: { id: 1, status: partial, total: 9 }, expect: { receipt: started, goal: none } }

  - test: an order counts for the latest execution
    customer: { email: a@x.test }
    steps:
      - signal: shop.cart
      - { after: 1d, signal: shop.cart, expect: { receipt: started } }
      - { after: 1d, signal: order.placed, time: -36h, data: { id: 1, status: paid, total: 1 }, expect: { goal: none } }
      - { signal: order.placed, data: { id: 2, status: paid, total: 2 }, expect: { goal: in_time, revenue: 2 } }

  - test: an order on another device counts once the two are linked
    customer: { email: a@x.test }
    steps:
      - signal: shop.cart
      - { after: 2h, signal: order.placed, customer: { visitor: v }, data: { id: 1, status: paid, total: 9 } }
      - { expect: { goal: none } }
      - { after: 9d, link: { visitor: v }, expect: { goal: in_time, revenue: 9 } }

  - test: an imported run does not count
    customer: { email: a@x.test }
    steps:
      - history: [{ signal: shop.cart, time: -1d }]
      - { signal: order.placed, data: { id: 1, status: paid, total: 9 }, expect: { goal: none } }

  - test: a payment counts for its own invoice, in a journey without messages
    version: invoice
    customer: { email: a@x.test }
    steps:
      - { signal: invoice.sent, data: { invoice: 1 } }
      - { after: 1h, signal: invoice.sent, data: { invoice: 2 } }
      - { after: 2d, signal: invoice.paid, data: { invoice: 1, total: 10 }, expect: { instance: 1, goal: in_time, revenue: 10 } }
      - { signal: invoice.paid, data: { invoice: 3, total: 30 }, expect: { instance: 2, goal: none } }

  - test: an experiment counts a customer once, from the split, and ignores the outcome
    version: experiment
    groups: { offer: b }
    customer: { email: a@x.test }
    steps:
      - signal: shop.cart
      - { after: 1d, signal: order.placed, expect: { credited: [] } }
      - { after: 4d, expect: { outcome: converted, credited: [] } }
      - { after: 6d, signal: order.placed, expect: { credited: [offer/b] } }
      - { signal: order.placed, expect: { credited: [] } }
