identity: { names: [account_id, user, email] }
contact:
  quiet: [{ of: email, from: "21:00", to: "08:00" }]
tests:
  - test: the remaining record's copy is skipped if the merged record's was sent
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann, time_zone: America/New_York }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.joined, customer: { user: u1 }, attributes: { name: Ann, email: ann@home.test }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme } }
      - { at: "2026-01-07T23:30:00Z", expect: { sent: [ann@x.test] } }
      - { customer: { user: u1 }, merge: { email: ann@x.test }, expect: { sent: [] } }
      - { after: 1d, expect: { sent: [] } }

  - test: the merged record's copy is skipped if the remaining record's was sent
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.joined, customer: { user: u1 }, attributes: { name: Ann, email: ann@home.test, time_zone: America/New_York }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme } }
      - { at: "2026-01-07T23:30:00Z", expect: { sent: [ann@home.test] } }
      - { customer: { user: u1 }, merge: { email: ann@x.test }, expect: { sent: [] } }
      - { after: 1d, expect: { sent: [] } }

  - test: a waiting copy is still sent if the other never was
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.joined, customer: { user: u1 }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme } }
      - { at: "2026-01-07T23:30:00Z", expect: { sent: [] } }
      - { customer: { user: u1 }, merge: { email: ann@x.test }, expect: { sent: [] } }
      - { after: 1d, expect: { sent: [ann@x.test] } }
