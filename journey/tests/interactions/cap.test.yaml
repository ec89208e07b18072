# A message waits for a cap that is about to clear, and is skipped otherwise.
identity: { names: [crm_id, email, phone, visitor] }
contact:
  caps: [{ of: email, at_most: 1, within: 1d }]
  quiet: [{ of: email, from: "21:00", to: "08:00", zone: UTC }]
tests:
  - test: a daily email passes a cap of one a day
    customer: { email: a@x.test }
    steps:
      - signal: course.joined
      - { after: 5d, expect: { sent: [Day 1, Day 2, Day 3, Day 4], withdrawn: [] } }

  - test: one late email delays the next ones, and none is lost
    customer: { email: a@x.test }
    steps:
      - signal: course.joined
      - { after: 23h, hold: checking }
      - { after: 61m, resume: checked, expect: { sent: [Day 1] } }
      - { after: 1439m, expect: { sent: [], withdrawn: [] } }
      - { after: 3d, expect: { sent: [Day 2, Day 3, Day 4], withdrawn: [] } }

  - test: a daily email that always waits for quiet hours passes too
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: course.joined
      - { after: 6d, expect: { sent: [Day 1, Day 2, Day 3, Day 4], withdrawn: [] } }

  - test: a message is skipped if the cap is far from clearing
    customer: { email: a@x.test }
    steps:
      - signal: course.joined
      - { after: 25h, signal: sale.began, expect: { sent: [Day 1], withdrawn: [Sale] } }

  - test: of two messages that wait for the cap, only the first is sent
    customer: { email: a@x.test }
    steps:
      - signal: course.joined
      - { after: 1h, signal: sale.began, expect: { sent: [Sale] } }
      - { after: 1410m, signal: sale.began, expect: { sent: [] } }
      - { after: 1h, expect: { sent: [Day 1], withdrawn: [Sale] } }

  - test: a message that waits for the cap is withdrawn when the customer leaves
    customer: { email: a@x.test }
    steps:
      - signal: course.joined
      - { after: 1h, signal: sale.began }
      - { after: 1410m, signal: course.left, expect: { withdrawn: [Day 1] } }
      - { after: 1d, expect: { sent: [] } }

  - test: a required message ignores the cap, and counts towards it
    customer: { email: a@x.test }
    steps:
      - signal: course.joined
      - { after: 1h, signal: sale.began }
      - { after: 5h, signal: fee.paid, expect: { sent: [Receipt] } }
      - { after: 1d, expect: { sent: [], withdrawn: [Day 1] } }

  - test: after a merge, the cap counts the messages to both records
    customer: { email: a@x.test }
    steps:
      - signal: course.joined
      - { after: 1h, signal: course.joined, customer: { email: b@x.test } }
      - { signal: sale.began, customer: { email: b@x.test }, expect: { sent: [Sale] } }
      - { after: 1h, merge: { email: b@x.test } }
      - { signal: sale.began, expect: { withdrawn: [Sale] } }
