# Waiting messages keep their order, and a later round replaces an earlier one.
contact: { quiet: [{ of: email, from: "21:00", to: "08:00", zone: UTC }] }
tests:
  - test: messages that waited for quiet hours keep their order
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: course.joined
      - { after: 9h, expect: { sent: [] } }
      - { after: 1h, expect: { sent: [One, Two, Three] } }

  - test: messages that waited for a hold keep their order
    customer: { email: a@x.test }
    steps:
      - signal: course.joined
      - hold: checking
      - { after: 5h, expect: { sent: [] } }
      - { resume: checked, expect: { sent: [One, Two, Three] } }

  - test: a required message overtakes
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: course.joined
      - { after: 150m, signal: fee.paid, expect: { sent: [Receipt] } }
      - { after: 12h, expect: { sent: [One, Two, Three] } }

  - test: a hold keeps back a message whose quiet hours have ended
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: course.joined
      - { after: 90m, hold: checking }
      - { after: 12h, expect: { sent: [] } }
      - { resume: checked, expect: { sent: [One, Two, Three] } }

  - test: a new time zone does not let a later message overtake
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: course.joined
      - { after: 90m, signal: crm.updated, attributes: { time_zone: America/Los_Angeles } }
      - { after: 1d, expect: { sent: [One, Two, Three] } }

  - test: a later round of a repeat replaces a waiting one
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: cart.left
      - { after: 12h, expect: { sent: [Nudge 3], withdrawn: [Nudge 1, Nudge 2] } }

  - test: rounds that are not tied to their stage are all sent, in order
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: digest.joined
      - { after: 12h, expect: { sent: [Part 1, Part 2, Part 3], withdrawn: [] } }

  - test: a later reminder replaces a waiting one
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - { signal: exam.booked, data: { starts: "2026-01-06T12:00:00Z" } }
      - { after: 12h, expect: { sent: [Exam 2], withdrawn: [Exam 1] } }

  - test: a waiting reminder is replaced if its date moves a minute earlier
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - { signal: exam.booked, data: { starts: "2026-01-06T17:00:00Z" } }
      - { at: 2026-01-06T06:00:00Z, signal: exam.moved, data: { starts: "2026-01-06T16:59:00Z" } }
      - { at: 2026-01-06T08:00:00Z, expect: { sent: [Exam 1] } }
      - { after: 1d, expect: { sent: [Exam 2] } }

  - test: and if it moves twice, it is still sent once
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - { signal: exam.booked, data: { starts: "2026-01-06T17:00:00Z" } }
      - { at: 2026-01-06T06:00:00Z, signal: exam.moved, data: { starts: "2026-01-06T16:59:00Z" } }
      - { after: 1m, signal: exam.moved, data: { starts: "2026-01-06T17:01:00Z" } }
      - { at: 2026-01-06T08:00:00Z, expect: { sent: [Exam 1] } }

  - test: a waiting reminder for a postponed date waits for its new time
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - { signal: exam.booked, data: { starts: "2026-01-06T17:00:00Z" } }
      - { at: 2026-01-06T06:00:00Z, signal: exam.moved, data: { starts: "2026-01-07T22:00:00Z" } }
      - { at: 2026-01-07T09:59:00Z, expect: { sent: [] } }
      - { after: 1m, expect: { sent: [Exam 1] } }

  - test: a reminder that was sent is not repeated when its date moves a minute earlier
    customer: { email: a@x.test }
    steps:
      - { signal: exam.booked, data: { starts: "2026-01-05T22:00:00Z" } }
      - { after: 2h, expect: { sent: [Exam 1] } }
      - { signal: exam.moved, data: { starts: "2026-01-05T21:59:00Z" }, expect: { sent: [] } }
      - { after: 1d, expect: { sent: [Exam 2] } }
