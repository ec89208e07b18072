identity: { names: [email] }
contact: { quiet: [{ of: sms, from: "08:00", to: "12:00", zone: UTC }] }
tests:
  - test: otherwise waits for a date that a result brings, even a past one
    customer: { email: a@x.test }
    steps:
      - { signal: visit.asked, expect: { stage: asking } }
      - result: { action: lookup, is: done, gives: "2026-01-01T00:00:00Z" }
      - { after: 0s, expect: { stage: due } }

  - test: a date that was cleared during a hold does not fire afterwards
    customer: { email: a@x.test }
    steps:
      - signal: visit.booked
      - { signal: crm.visit.updated, data: { date: "2026-01-08T09:00:00Z" } }
      - hold: checking
      - { after: 1h, signal: crm.visit.updated, data: { date: null } }
      - { after: 5d, resume: checked }
      - { after: 1h, expect: { stage: booked, sent: [] } }

  - test: a merge does not repeat a reminder that was partly sent
    customer: { email: a@x.test }
    steps:
      - signal: visit.booked
      - { after: 1m, signal: visit.booked, customer: { email: b@x.test } }
      - { signal: crm.visit.updated, data: { date: "2026-01-08T09:00:00Z" }, customer: { email: b@x.test } }
      - { at: 2026-01-07T10:00:00Z, expect: { sent: [Tomorrow] } }
      - { merge: { email: b@x.test }, expect: { sent: [] } }
