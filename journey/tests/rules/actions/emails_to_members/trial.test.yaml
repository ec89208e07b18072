identity: { names: [company, account_id, user, email] }
contact:
  quiet: [{ of: email, from: "21:00", to: "08:00" }]
versions:
  old: |
    journey: trial
    entry: [{ on: app.trial.started }]
    variables:
      ends: { type: time, from: signal.data.ends }
    stages:
      - stage: evaluating
        remind:
          before: vars.ends
          by: [3d]
          do: [{ email: { to: { members: admin }, subject: Soon, text: x } }]
        transitions: [{ to: lost, after: 30d }]
      - { stage: lost, end: lost }
  checked: |
    journey: trial
    entry: [{ on: app.trial.started }]
    variables:
      ends: { type: time, from: signal.data.ends }
    stages:
      - stage: evaluating
        remind:
          before: vars.ends
          by: [3d]
          do:
            - update: { to: crm, object: account, id: acme, fields: { ending: true }, await: crm }
            - email: { to: { members: admin }, subject: "Until {{ vars.ends | date: '%H:%M' }}", text: x }
        transitions: [{ to: lost, after: 30d }]
      - { stage: lost, end: lost }
tests:
  - test: the members with a role get the reminder, each outside their own quiet hours
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: Admin }] }
      - { signal: app.joined, customer: { email: bo@x.test }, attributes: { name: Bo, time_zone: America/New_York }, member_of: [{ account_id: acme, role: billing }] }
      - { signal: app.joined, customer: { email: cy@x.test }, attributes: { name: Cy }, member_of: [{ account_id: acme }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - at: "2026-01-07T23:00:00Z"
        expect: { actions: [email], sent: [{ to: bo@x.test, subject: "Bo: Acme has until 10 January" }] }
      - { after: 10h, expect: { sent: [{ to: ann@x.test, subject: "Ann: Acme has until 10 January" }], withdrawn: [] } }

  - test: an email reads the account's signal, stage and nested attributes
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.joined, customer: { email: cy@x.test }, attributes: { name: Cy }, member_of: [{ account_id: acme }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - signal: app.news.posted
        data: { title: Exports }
        expect:
          sent: [{ to: ann@x.test, subject: "Exports (On trial, Oslo)" }, cy@x.test]
          facts: { action.news.status: done }

  - test: a value that the account lacks fails its action once, and is used when it arrives
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.joined, customer: { email: cy@x.test }, attributes: { name: Cy }, member_of: [{ account_id: acme }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" } }
      - { signal: app.news.posted, data: { title: Exports }, expect: { sent: [], incident: account.address.city } }
      - { signal: app.changed, attributes: { address: { city: Oslo } }, expect: { sent: [ann@x.test, cy@x.test] } }

  - test: without members in the role, the email is skipped
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: cy@x.test }, attributes: { name: Cy }, member_of: [{ account_id: acme }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { signal: app.payment.failed, expect: { sent: [], withdrawn: [Payment failed, Need help?] } }

  - test: a member's opt-out stops only their own ordinary email
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.joined, customer: { email: bo@x.test }, attributes: { name: Bo }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { signal: email.unsubscribed, customer: { email: ann@x.test } }
      - signal: app.payment.failed
        expect:
          sent: [{ to: ann@x.test, subject: Payment failed }, bo@x.test, bo@x.test]
          withdrawn: [{ to: ann@x.test, subject: Need help? }]

  - test: the account's opt-out stops nobody's email
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - signal: email.unsubscribed
      - { at: "2026-01-07T23:00:00Z", expect: { actions: [email], sent: [], withdrawn: [] } }
      - { after: 10h, expect: { sent: [ann@x.test], withdrawn: [] } }

  - test: a member without an address is skipped
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { user: u1 }, member_of: [{ account_id: acme }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { signal: app.news.posted, data: { title: Exports }, expect: { sent: [], withdrawn: [email] } }

  - test: paying during the night withdraws the reminder
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { at: "2026-01-07T23:00:00Z", expect: { actions: [email], sent: [], withdrawn: [] } }
      - signal: app.plan.bought
      - { after: 10h, expect: { sent: [], withdrawn: [ann@x.test] } }

  - test: extending the trial withdraws the reminder
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { at: "2026-01-07T23:00:00Z", expect: { actions: [email], sent: [], withdrawn: [] } }
      - { signal: app.trial.extended, data: { ends: "2026-02-10T22:00:00Z" } }
      - { after: 10h, expect: { sent: [], withdrawn: [ann@x.test] } }

  - test: leaving the stage withdraws an email that is tied to it
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { at: "2026-01-05T22:00:00Z", signal: app.payment.failed, expect: { sent: [Payment failed] } }
      - signal: app.payment.made
      - { after: 11h, expect: { sent: [], withdrawn: [Need help?] } }

  - test: leaving the account withdraws the reminder
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { at: "2026-01-07T23:00:00Z", expect: { actions: [email], sent: [], withdrawn: [] } }
      - { signal: app.left, customer: { email: ann@x.test }, member_of: [{ account_id: acme, left: true }], expect: { withdrawn: [ann@x.test] } }
      - { after: 10h, expect: { sent: [] } }

  - test: losing the role withdraws the reminder
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { at: "2026-01-07T23:00:00Z", expect: { actions: [email], sent: [], withdrawn: [] } }
      - { signal: app.changed, customer: { email: ann@x.test }, member_of: [{ account_id: acme, role: viewer }], expect: { withdrawn: [ann@x.test] } }
      - { after: 10h, expect: { sent: [] } }

  - test: a hold on the account keeps the reminder waiting
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { at: "2026-01-07T23:00:00Z", expect: { actions: [email], sent: [], withdrawn: [] } }
      - hold: a dispute
      - { after: 10h, expect: { sent: [], withdrawn: [] } }
      - { resume: settled, expect: { sent: [ann@x.test] } }

  - test: a reminder whose date moves before the members have it is sent with the new date
    customer: { account_id: acme }
    version: checked
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T10:00:00Z" } }
      - { at: "2026-01-07T12:00:00Z", signal: app.trial.started, data: { ends: "2026-01-10T11:00:00Z" } }
      - { result: { action: crm, is: done }, expect: { sent: [], withdrawn: [email] } }
      - { result: { action: crm, is: done }, expect: { sent: ["Until 11:00"] } }

  - test: a migration that renames the stage keeps the reminder
    customer: { account_id: acme }
    version: old
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { at: "2026-01-07T23:00:00Z", expect: { actions: [email], sent: [], withdrawn: [] } }
      - migrate: { stages: { evaluating: trying } }
      - { after: 10h, expect: { sent: [ann@x.test], withdrawn: [] } }

  - test: two members who are merged while waiting get one reminder
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.joined, customer: { user: u1 }, attributes: { name: Ann, email: ann@x.test }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { at: "2026-01-07T23:00:00Z", expect: { actions: [email], sent: [], withdrawn: [] } }
      - { customer: { user: u1 }, merge: { email: ann@x.test } }
      - { after: 10h, expect: { sent: [ann@x.test], withdrawn: [] } }

  - test: a merge that supplies a member's address does not add to the reminder that is waiting
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.joined, customer: { user: u1 }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { at: "2026-01-07T22:10:00Z", expect: { sent: [], withdrawn: [email] } }
      - { customer: { user: u1 }, merge: { email: ann@x.test } }
      - { signal: app.changed, customer: { user: u1 }, attributes: { plan: team } }
      - { after: 11h, expect: { sent: [ann@x.test] } }

  - test: a merge that supplies a member's name does not add to the reminder that is waiting
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.joined, customer: { user: u1 }, attributes: { email: ann@x.test }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { at: "2026-01-07T22:10:00Z", expect: { sent: [], incident: customer.name } }
      - { customer: { user: u1 }, merge: { email: ann@x.test } }
      - { signal: app.changed, customer: { user: u1 }, attributes: { plan: team } }
      - { after: 11h, expect: { sent: [ann@x.test] } }

  - test: a merge that supplies a member's address does not repeat an email that was sent
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, member_of: [{ account_id: acme }] }
      - { signal: app.joined, customer: { user: u1 }, member_of: [{ account_id: acme }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { signal: app.news.posted, data: { title: Exports }, expect: { sent: [ann@x.test], withdrawn: [email] } }
      - { customer: { user: u1 }, merge: { email: ann@x.test } }
      - { signal: app.changed, customer: { user: u1 }, attributes: { plan: team }, expect: { sent: [] } }

  - test: a merged account still reaches its members, and still withdraws
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.trial.started, data: { ends: "2026-01-10T22:00:00Z" }, attributes: { name: Acme, address: { city: Oslo } } }
      - { signal: app.changed, customer: { company: c1 }, attributes: { size: 5 } }
      - { customer: { company: c1 }, merge: { account_id: acme } }
      - { at: "2026-01-07T23:00:00Z", expect: { actions: [email], sent: [], withdrawn: [] } }
      - signal: app.plan.bought
      - { after: 10h, expect: { sent: [], withdrawn: [ann@x.test] } }

  - test: imported history emails nobody
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, attributes: { name: Ann }, member_of: [{ account_id: acme, role: admin }] }
      - history:
          - { signal: app.trial.started, time: "2025-12-01T10:00:00Z", data: { ends: "2025-12-15T10:00:00Z" } }
          - { signal: app.payment.failed, time: "2025-12-20T10:00:00Z" }
        expect: { stage: failing, sent: [], withdrawn: [] }
      - { after: 1d, expect: { sent: [] } }
