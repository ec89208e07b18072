# A variable with `on` follows only those signals. An exit rule that reads `signal` tests all of them.
identity: { names: [user, visitor] }
versions:
  bare: |
    journey: cart
    entry: [{ on: cart.started }]
    stages:
      - { stage: open, transitions: [{ to: done, on: order.placed }] }
      - { stage: done, end: converted }
tests:
  - test: only the named types update a variable
    customer: { user: 1 }
    steps:
      - { signal: cart.started, data: { url: cart } }
      - { signal: email.clicked, data: { url: help }, expect: { receipt: unmatched, vars: { url: cart } } }
      - { signal: cart.added, data: { url: 7 }, expect: { vars: { url: cart, added: 1 } } }
      - { signal: cart.moved, data: { url: new }, expect: { receipt: recorded, vars: { url: new, added: 1 } } }

  - test: a late signal competes only with signals of the named types
    customer: { user: 1 }
    steps:
      - { signal: cart.started, data: { url: cart } }
      - { after: 1h, signal: email.clicked, data: { url: help } }
      - { signal: cart.moved, time: -10m, data: { url: newer }, expect: { vars: { url: newer } } }
      - { signal: cart.moved, time: -20m, data: { url: older }, expect: { vars: { url: newer } } }

  - test: a copy of an attribute does not follow later changes
    customer: { user: 1 }
    steps:
      - { signal: cart.started, attributes: { plan: basic } }
      - signal: cart.priced
      - { after: 1m, signal: crm.updated, attributes: { plan: pro }, expect: { vars: { plan: basic } } }
      - { signal: cart.priced, expect: { vars: { plan: pro } } }

  - test: signals that waited during a hold follow the same rules
    customer: { user: 1 }
    steps:
      - signal: cart.started
      - hold: to check
      - { signal: cart.moved, data: { url: new } }
      - { signal: email.clicked, data: { url: help } }
      - { resume: checked, expect: { vars: { url: new } } }
      - hold: to check again
      - { signal: crm.updated, data: { status: cancelled } }
      - { resume: checked, expect: { outcome: cancelled } }

  - test: a migration computes new variables from the named types
    version: bare
    customer: { user: 1 }
    steps:
      - { signal: cart.started, data: { url: cart }, attributes: { plan: basic } }
      - signal: cart.added
      - signal: cart.priced
      - { after: 1m, signal: email.clicked, data: { url: help } }
      - { migrate: {}, expect: { vars: { url: cart, plan: basic, added: 1 } } }

  - test: a merge keeps the newest value from the named types
    customer: { user: 1 }
    steps:
      - { signal: cart.started, data: { url: first } }
      - { after: 1m, signal: cart.started, customer: { visitor: v }, data: { url: second } }
      - { signal: cart.priced, customer: { visitor: v }, attributes: { plan: pro } }
      - { after: 1m, signal: email.clicked, data: { url: help } }
      - { link: { visitor: v }, expect: { vars: { url: second, plan: pro } } }

  - test: imported rows of other types leave a variable alone
    customer: { user: 1 }
    steps:
      - history:
          - { signal: cart.started, time: -2d, data: { url: cart } }
          - { signal: page.viewed, time: -1d, data: { url: help } }
        expect: { vars: { url: cart } }

  - test: a signal that changes no value still ends the execution
    customer: { user: 1 }
    steps:
      - signal: cart.started
      - { signal: crm.updated, data: { status: open }, expect: { receipt: unmatched } }
      - { signal: crm.updated, data: { status: cancelled }, expect: { receipt: exited, outcome: cancelled } }

  - test: a signal that an exit rule cannot read raises an incident, but still moves the execution
    customer: { user: 1 }
    steps:
      - signal: cart.started
      - { signal: payment.started, data: { amount: { cents: 500 } }, expect: { stage: paying, incident: exit/0 } }

  - test: an imported row from before the start ends nothing
    customer: { user: 1 }
    steps:
      - signal: cart.started
      - history: [{ signal: crm.updated, time: -30d, data: { status: cancelled } }]
        wake: true
        expect: { status: active }
