# What becomes of the messages and tasks of the run that a merge ends.
identity: { names: [crm_id, email, phone, visitor] }
contact: { quiet: [{ of: email, from: "21:00", to: "08:00", zone: UTC }] }
tests:
  - test: two waiting welcomes become one
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { sent: [] } }
      - { after: 12h, expect: { sent: [{ subject: Welcome, to: a@x.test }] } }

  - test: the survivor's welcome goes to the address of the record that was kept
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: a@x.test }, customer: { email: b@x.test }, expect: { withdrawn: [Welcome] } }
      - { after: 12h, expect: { sent: [{ subject: Welcome, to: b@x.test }] } }

  - test: an exit after the merge withdraws the remaining welcome
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 1h, signal: lead.left }
      - { after: 12h, expect: { sent: [] } }

  - test: an exit before the merge withdraws the other record's welcome
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { after: 1h, signal: lead.left, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 12h, expect: { sent: [] } }

  - test: the waiting message of a run that is behind is withdrawn
    customer: { email: a@x.test }
    steps:
      - { signal: lead.created, expect: { sent: [Welcome] } }
      - signal: demo.booked
      - { at: 2026-01-05T22:00:00Z, signal: lead.created, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 12h, expect: { sent: [] } }

  - test: an opt-out on either record withdraws the survivor's message
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - { after: 1h, signal: email.unsubscribed, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 12h, expect: { sent: [] } }

  - test: a receipt that waited for the other run's hold is sent on resume
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { hold: checking, customer: { email: b@x.test } }
      - { signal: fee.paid, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { sent: [] } }
      - { after: 1h, resume: checked, expect: { sent: [Receipt] } }

  - test: the further run's task still decides
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { signal: demo.booked, customer: { email: b@x.test } }
      - { signal: Crm.Deal.updated, data: { signed: true }, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: calling, facts: { action.call.status: pending } } }
      - { result: { action: call, is: done, gives: won }, expect: { stage: won } }

  - test: the other run's result is not inherited
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - signal: demo.booked
      - { signal: Crm.Deal.updated, data: { signed: true } }
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { signal: demo.booked, customer: { email: b@x.test } }
      - { result: { action: call, is: done, gives: won }, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: calling, facts: { action.call.status: pending } } }

  - test: cancelling the other run's task leaves the survivor's open
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - signal: demo.booked
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { signal: demo.booked, customer: { email: b@x.test } }
      - after: 1h
        merge: { email: a@x.test }
        customer: { email: b@x.test }
        expect: { facts: { action.call.status: pending } }
      - { result: { action: call, is: done, gives: lost }, expect: { facts: { action.call.result: lost } } }
