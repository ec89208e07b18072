# The survivor gets the newest facts and variables, and the marks of reminders that were sent.
identity: { names: [crm_id, email, phone, visitor] }
tests:
  - test: the newest variable wins, and the reminder follows it
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, data: { starts: "2026-01-10T09:00:00Z", room: Oak } }
      - { after: 1h, signal: visit.booked, data: { starts: "2026-01-20T09:00:00Z" }, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { vars: { room: Oak }, due: 2026-01-18T09:00:00Z } }
      - { at: 2026-01-18T08:00:00Z, expect: { sent: [] } }
      - { after: 1h, expect: { sent: [Round 1] } }

  - test: event time decides, not arrival
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, data: { room: Oak } }
      - after: 1h
        signal: visit.booked
        time: 2026-01-05T08:00:00Z
        data: { room: Elm }
        customer: { email: b@x.test }
      - { after: 1h, merge: { email: a@x.test }, customer: { email: b@x.test }, expect: { vars: { room: Oak } } }

  - test: an accumulating variable stays the survivor's own
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, data: { amount: 5 } }
      - { after: 1h, signal: visit.booked, data: { amount: 7 }, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { vars: { total: 5 } } }

  - test: facts of both runs make a condition true
    customer: { email: a@x.test }
    steps:
      - signal: visit.booked
      - { signal: Books.Invoice.updated, data: { Status: Paid } }
      - { after: 1h, signal: visit.booked, customer: { email: b@x.test } }
      - { signal: Desk.Form.updated, data: { Status: Signed }, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: ready } }

  - test: an older fact does not replace a newer one
    customer: { email: a@x.test }
    steps:
      - signal: visit.booked
      - { after: 1h, signal: visit.booked, customer: { email: b@x.test } }
      - { signal: Books.Invoice.updated, data: { Status: Paid }, customer: { email: b@x.test } }
      - { after: 1h, signal: Books.Invoice.updated, data: { Status: Refunded } }
      - { signal: Desk.Form.updated, data: { Status: Signed } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: booked, facts: { Books.Invoice.Status: Refunded } } }

  - test: a round that the other run has sent is not sent again
    customer: { email: a@x.test }
    steps:
      - signal: visit.booked
      - { after: 1h, signal: visit.booked, data: { starts: "2026-01-10T09:00:00Z" }, customer: { email: b@x.test } }
      - { at: 2026-01-08T09:00:00Z, expect: { sent: [Round 1] } }
      - { after: 1h, merge: { email: b@x.test }, expect: { sent: [] } }
      - { after: 3d, expect: { sent: [Round 2] } }

  - test: a new run inherits no values from a run that an ending ended
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, data: { room: Oak } }
      - { after: 1h, signal: Books.Invoice.updated, data: { Status: Paid } }
      - { after: 1h, signal: visit.booked, customer: { email: b@x.test } }
      - { after: 1h, signal: visit.attended, customer: { email: b@x.test } }
      - { after: 1h, signal: visit.booked, customer: { email: b@x.test } }
      - { signal: Desk.Form.updated, data: { Status: Signed }, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: booked, status: active } }

  - test: a newer blank attribute does not replace a value
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, attributes: { name: Ann } }
      - { after: 1h, signal: crm.updated, attributes: { name: "" }, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { signal: visit.greeted, expect: { sent: [Dear Ann] } }

  - test: nor does a newer null, on the record whose key survives
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, attributes: { name: Ann } }
      - { after: 1h, signal: crm.updated, attributes: { name: null }, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: a@x.test }, customer: { email: b@x.test } }
      - { signal: visit.greeted, expect: { sent: [Dear Ann] } }

  - test: a round that was sent for an old date does not block the new date
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, data: { starts: "2026-01-08T09:00:00Z" } }
      - after: 25h
        signal: visit.booked
        data: { starts: "2026-01-20T09:00:00Z" }
        customer: { email: b@x.test }
        expect: { sent: [Round 1] }
      - { after: 1h, merge: { email: b@x.test } }
      - { at: 2026-01-21T09:00:00Z, expect: { sent: [Round 1, Round 2] } }

  - test: a newer blank variable does not replace a value
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, data: { room: Oak } }
      - { after: 1h, signal: visit.booked, data: { room: "" }, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { vars: { room: Oak } } }
