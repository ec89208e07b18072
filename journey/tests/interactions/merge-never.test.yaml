# With `reentry: never`, a merged customer has had their one entry.
identity: { names: [crm_id, email, phone, visitor] }
tests:
  - test: an earlier ending ends a later run
    customer: { email: a@x.test }
    steps:
      - { signal: web.signup, customer: { email: b@x.test } }
      - { after: 1h, signal: app.used, customer: { email: b@x.test } }
      - { after: 9d, signal: web.signup }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 2d, expect: { sent: [] } }

  - test: an earlier run that lapsed has used up the entry too
    customer: { email: a@x.test }
    steps:
      - { signal: web.signup, customer: { email: b@x.test } }
      - { after: 9d, signal: web.signup }
      - { after: 1h, merge: { email: a@x.test }, customer: { email: b@x.test } }
      - { after: 2d, expect: { sent: [] } }

  - test: of two active runs, one continues
    customer: { email: a@x.test }
    steps:
      - { signal: web.signup, customer: { email: b@x.test } }
      - { after: 1h, signal: web.signup }
      - { after: 1h, merge: { email: b@x.test }, expect: { status: active, due: 1d } }
      - { after: 2d, expect: { sent: [Tips] } }

  - test: a record that never entered cannot enter after the merge
    customer: { email: a@x.test }
    steps:
      - { signal: web.signup, customer: { email: b@x.test } }
      - { after: 1h, signal: app.used, customer: { email: b@x.test } }
      - { signal: crm.updated, attributes: { name: Ann } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 1h, signal: web.signup }
      - { after: 2d, expect: { sent: [] } }

  - test: an imported run does not use up the entry of today's run
    customer: { email: a@x.test }
    steps:
      - signal: web.signup
      - after: 1h
        history:
          - { signal: web.signup, time: 2024-03-01T09:00:00Z, customer: { visitor: v } }
          - { signal: app.used, time: 2024-03-02T09:00:00Z, customer: { visitor: v } }
          - { signal: web.login, time: 2024-03-03T09:00:00Z, customer: { email: a@x.test, visitor: v } }
        expect: { stage: new, status: active, sent: [] }
      - { after: 23h, expect: { sent: [Tips] } }
