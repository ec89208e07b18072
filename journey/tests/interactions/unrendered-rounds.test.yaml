identity: { names: [user, inbox] }
tests:
  - test: of several rounds, only the latest is ever sent
    customer: { user: a }
    steps:
      - signal: web.joined
      - { after: 25m, expect: { incident: customer.inbox } }
      - { signal: crm.updated, attributes: { inbox: a@x.test }, expect: { sent: [Round 2] } }
      - { signal: crm.updated, attributes: { name: Ann }, expect: { sent: [] } }

  - test: an action that still cannot be rendered does not stop the others from being retried
    customer: { user: a }
    steps:
      - { signal: crm.created, expect: { incident: customer.inbox } }
      - result: { action: sync, is: failed }
      - { retry: true, expect: { facts: { action.sync.status: pending } } }

  - test: the missing value can be an action's result
    customer: { inbox: a@x.test }
    steps:
      - { signal: crm.created, expect: { incident: action.sync.result } }
      - { result: { action: sync, is: done, gives: X7 }, expect: { sent: [Code X7] } }

  - test: separate receipts do not replace each other
    customer: { user: a }
    steps:
      - signal: web.joined
      - { signal: order.paid, data: { n: 1 }, expect: { incident: customer.inbox } }
      - { signal: order.paid, data: { n: 2 }, expect: { incident: customer.inbox } }
      - { signal: crm.updated, attributes: { inbox: a@x.test }, expect: { sent: [Receipt 1, Receipt 2] } }

  - test: a round that renders replaces an earlier one that did not
    customer: { user: a }
    steps:
      - signal: web.joined
      - { after: 15m, expect: { incident: customer.inbox } }
      - link: { inbox: a@x.test }
      - { after: 10m, expect: { sent: [Round 2] } }
      - { signal: crm.updated, attributes: { name: Ann }, expect: { sent: [] } }
