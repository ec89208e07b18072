identity: { names: [user, email] }
tests:
  - test: of several rounds, only the latest is ever sent
    customer: { user: a }
    steps:
      - signal: web.joined
      - { after: 25m, expect: { withdrawn: [email, email] } }
      - { signal: crm.updated, attributes: { email: a@x.test }, expect: { sent: [Round 2] } }
      - { signal: crm.updated, attributes: { name: Ann }, expect: { sent: [] } }

  - test: separate receipts do not replace each other
    customer: { user: a }
    steps:
      - signal: web.joined
      - { signal: order.paid, data: { n: 1 }, expect: { withdrawn: [email] } }
      - { signal: order.paid, data: { n: 2 }, expect: { withdrawn: [email] } }
      - { signal: crm.updated, attributes: { email: a@x.test }, expect: { sent: [Receipt 1, Receipt 2] } }

  - test: a round that renders replaces an earlier one that did not
    customer: { user: a }
    steps:
      - signal: web.joined
      - { after: 15m, expect: { withdrawn: [email] } }
      - link: { email: a@x.test }
      - { after: 10m, expect: { sent: [Round 2] } }
      - { signal: crm.updated, attributes: { name: Ann }, expect: { sent: [] } }
