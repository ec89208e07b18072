# What a merge does to the `idle` period of an instance.
identity: { names: [email, visitor] }
tests:
  - test: activity outside the journey restarts the period
    customer: { email: ada@example.com }
    steps:
      - { signal: cart.updated, data: { cart: c1 } }
      - { signal: cart.filled, data: { cart: c1 } }
      - { after: 2h, signal: cart.viewed, data: { cart: c1 }, customer: { visitor: v-1 } }
      - { after: 1h, link: { visitor: v-1 } }
      - { after: 2h, expect: { sent: [] } }
      - { after: 1h, expect: { sent: [Cart c1] } }

  - test: a signal that started another instance does not
    customer: { email: ada@example.com }
    steps:
      - { signal: cart.updated, data: { cart: c1 } }
      - { signal: cart.filled, data: { cart: c1 } }
      - { after: 2h, signal: cart.updated, data: { cart: c2 }, customer: { visitor: v-1 } }
      - { after: 1h, link: { visitor: v-1 } }
      - { after: 1h, expect: { sent: [Cart c1] } }

  - test: nor does the customer's own signal for another instance
    customer: { email: ada@example.com }
    steps:
      - { signal: cart.viewed, data: { cart: c3 }, customer: { visitor: v-1 } }
      - { signal: cart.updated, data: { cart: c1 } }
      - { signal: cart.filled, data: { cart: c1 } }
      - { after: 2h, signal: cart.viewed, data: { cart: c2 } }
      - { after: 1h, link: { visitor: v-1 } }
      - { after: 1h, expect: { sent: [Cart c1] } }

  - test: a signal that started the same instance counts, although that run has no `idle` yet
    customer: { email: ada@example.com }
    steps:
      - { signal: cart.updated, data: { cart: c1 } }
      - { signal: cart.filled, data: { cart: c1 } }
      - { after: 2h, signal: cart.updated, data: { cart: c1 }, customer: { visitor: v-1 } }
      - { after: 1h, link: { visitor: v-1 } }
      - { after: 2h, expect: { sent: [] } }
      - { after: 1h, expect: { sent: [Cart c1] } }
