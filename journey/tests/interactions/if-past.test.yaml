# `if_past: skip` ignores a time that had passed when the run learnt of it.
identity: { names: [crm_id, email, phone, visitor] }
versions:
  undated: |
    journey: party
    entry: [{ on: guest.invited }]
    stages:
      - { stage: invited, transitions: [{ to: done, on: guest.left }] }
      - { stage: done, end: done }
tests:
  - test: a fixed date that has passed is skipped
    start: 2026-12-27T09:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: shop.joined
      - { after: 400d, expect: { stage: christmas, sent: [] } }

  - test: a fixed date that is ahead is taken on time
    customer: { email: a@x.test }
    steps:
      - { signal: shop.joined, expect: { due: 2026-12-24T09:00:00Z } }
      - { at: 2026-12-24T09:00:00Z, expect: { sent: [Merry Christmas] } }

  - test: a past date is skipped, and a future one that replaces it is not
    customer: { email: a@x.test }
    steps:
      - { signal: guest.invited, attributes: { party: "1990-06-01T00:00:00Z" }, expect: { sent: [] } }
      - { after: 1h, signal: crm.updated, attributes: { party: "2026-01-08T09:00:00Z" }, expect: { due: 3d } }
      - { after: 3d, expect: { sent: [Today] } }

  - test: a past date that arrives later is skipped
    customer: { email: a@x.test }
    steps:
      - signal: guest.invited
      - { after: 2d, signal: crm.updated, attributes: { party: "2026-01-06T09:00:00Z" } }
      - { after: 9d, expect: { sent: [] } }

  - test: a date that moves into the past cancels the wait
    customer: { email: a@x.test }
    steps:
      - { signal: guest.invited, attributes: { party: "2026-01-08T09:00:00Z" } }
      - { after: 1h, signal: crm.updated, attributes: { party: "2026-01-01T09:00:00Z" }, expect: { sent: [] } }
      - { after: 9d, expect: { sent: [] } }

  - test: a timer that is late because of a hold still fires
    customer: { email: a@x.test }
    steps:
      - { signal: guest.invited, attributes: { party: "2026-01-08T09:00:00Z" } }
      - hold: checking
      - { after: 4d, resume: checked, expect: { sent: [Today] } }

  - test: a migration that adds a past date sends nothing
    version: undated
    customer: { email: a@x.test }
    steps:
      - { signal: guest.invited, attributes: { party: "2026-01-06T09:00:00Z" } }
      - { after: 2d, migrate: { recompute_timers: true }, expect: { sent: [] } }
      - { after: 9d, expect: { sent: [] } }

  - test: a merge that brings a past date sends nothing
    customer: { email: a@x.test }
    steps:
      - signal: guest.invited
      - { signal: crm.updated, attributes: { party: "2026-01-06T09:00:00Z" }, customer: { email: b@x.test } }
      - { after: 2d, merge: { email: b@x.test }, expect: { sent: [] } }
      - { after: 9d, expect: { sent: [] } }

  - test: waking for an imported past date sends nothing
    customer: { email: a@x.test }
    steps:
      - signal: guest.invited
      - after: 1h
        history:
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { party: "2024-06-01T00:00:00Z" } }
        wake: true
        expect: { sent: [] }
      - { after: 9d, expect: { sent: [] } }

  - test: a date that has acted does not act again when it is repeated
    customer: { email: a@x.test }
    steps:
      - { signal: guest.invited, attributes: { party: "2026-01-06T09:00:00Z" } }
      - { after: 2d, expect: { sent: [Today] } }
      - { signal: crm.updated, attributes: { party: "2026-01-06T09:00:00Z" }, expect: { sent: [] } }
