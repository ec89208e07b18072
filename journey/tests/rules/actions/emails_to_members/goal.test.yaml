tests:
  - test: a payment after the reminder converts
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started }
      - { after: 4d, signal: app.plan.bought, data: { total: 49 }, expect: { goal: in_time, revenue: 49 } }

  - test: a payment before the reminder does not, although the members have had a signal
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started }
      - { after: 1d, signal: app.plan.bought, data: { total: 49 }, expect: { goal: before_message, revenue: 0 } }

  - test: an account without an administrator has had no message
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, member_of: [{ account_id: acme, role: viewer }] }
      - { signal: app.trial.started }
      - { after: 4d, signal: app.plan.bought, data: { total: 49 }, expect: { goal: before_message, revenue: 0 } }
