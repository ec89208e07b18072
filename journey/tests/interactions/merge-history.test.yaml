# An imported row that links two records does not end a run that started after it.
identity: { names: [crm_id, email, phone, visitor] }
tests:
  - test: today's run survives an imported run that is further
    customer: { email: a@x.test }
    steps:
      - signal: trial.started
      - after: 1h
        history:
          - { signal: trial.started, time: 2024-03-01T09:00:00Z, customer: { visitor: v } }
          - { signal: app.used, time: 2024-03-02T09:00:00Z, customer: { visitor: v } }
          - { signal: web.login, time: 2024-03-03T09:00:00Z, customer: { email: a@x.test, visitor: v } }
        expect: { stage: trying, status: active, sent: [] }
      - { after: 23h, expect: { sent: [Tips] } }

  - test: the same when the imported record's key survives
    customer: { email: a@x.test }
    steps:
      - signal: trial.started
      - after: 1h
        history:
          - { signal: trial.started, time: 2024-03-01T09:00:00Z, customer: { crm_id: c } }
          - { signal: web.login, time: 2024-03-03T09:00:00Z, customer: { crm_id: c, email: a@x.test } }
        expect: { stage: trying, status: active, sent: [] }
      - { after: 23h, expect: { sent: [{ subject: Tips, to: a@x.test }] } }

  - test: an imported purchase does not end today's run
    customer: { email: a@x.test }
    steps:
      - signal: trial.started
      - after: 1h
        history:
          - { signal: trial.started, time: 2024-03-01T09:00:00Z, customer: { visitor: v } }
          - { signal: order.paid, time: 2024-03-02T09:00:00Z, customer: { visitor: v } }
          - { signal: web.login, time: 2024-03-03T09:00:00Z, customer: { email: a@x.test, visitor: v } }
        expect: { stage: trying, status: active }
      - { after: 23h, expect: { sent: [Tips] } }

  - test: today's run inherits no progress from the past
    customer: { email: a@x.test }
    steps:
      - signal: trial.started
      - signal: plan.chosen
      - after: 1h
        history:
          - { signal: trial.started, time: 2024-03-01T09:00:00Z, customer: { visitor: v } }
          - { signal: card.added, time: 2024-03-02T09:00:00Z, customer: { visitor: v } }
          - { signal: web.login, time: 2024-03-03T09:00:00Z, customer: { email: a@x.test, visitor: v } }
        wake: true
        expect: { stage: trying, status: active }

  - test: a real purchase after the run started still ends it
    customer: { email: a@x.test }
    steps:
      - signal: trial.started
      - { after: 1h, signal: trial.started, customer: { visitor: v } }
      - { signal: order.paid, customer: { visitor: v } }
      - after: 1h
        history:
          - { signal: web.login, time: 2024-03-03T09:00:00Z, customer: { email: a@x.test, visitor: v } }
      - { after: 2d, expect: { sent: [] } }

  - test: of two live runs that an old row links, the further survives
    customer: { email: a@x.test }
    steps:
      - signal: trial.started
      - { after: 1h, signal: trial.started, customer: { visitor: v } }
      - { signal: app.used, customer: { visitor: v } }
      - after: 1h
        history:
          - { signal: web.login, time: 2024-03-03T09:00:00Z, customer: { email: a@x.test, visitor: v } }
        expect: { stage: using, status: active }
      - { after: 2d, expect: { sent: [] } }

  - test: two live runs that an old row links keep what both have received
    customer: { email: a@x.test }
    steps:
      - signal: trial.started
      - signal: plan.chosen
      - { after: 1h, signal: trial.started, customer: { visitor: v } }
      - { signal: card.added, customer: { visitor: v } }
      - after: 1h
        history:
          - { signal: web.login, time: 2024-03-03T09:00:00Z, customer: { email: a@x.test, visitor: v } }
        wake: true
        expect: { stage: bought }
