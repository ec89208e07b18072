# With `reentry: concurrent`, a merge ends nothing.
identity: { names: [crm_id, email, phone, visitor] }
tests:
  - test: both runs continue
    customer: { email: a@x.test }
    steps:
      - signal: quote.asked
      - { after: 1h, signal: quote.asked, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 22h, expect: { sent: [Reminder] } }
      - { after: 1h, expect: { sent: [Reminder] } }

  - test: the other run catches up on the signal that ended one
    customer: { email: a@x.test }
    steps:
      - signal: quote.asked
      - { after: 1h, signal: quote.asked, customer: { email: b@x.test } }
      - { after: 1h, signal: quote.accepted, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: a@x.test }, customer: { email: b@x.test } }
      - { after: 2d, expect: { sent: [] } }
