# A row from before a run's start changes the customer, but the run sees that only at its next live input.
tests:
  - test: a status that a later row replaces does not end today's run, even when it is woken
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 1h
        history:
          - { signal: crm.updated, time: 2023-01-01T00:00:00Z, attributes: { status: lapsed } }
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { status: current } }
        wake: true
        expect: { stage: basic, status: active, sent: [] }

  - test: an import moves nothing, and the next live signal does, with actions
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 1h
        history:
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { tier: gold } }
        expect: { stage: basic, actions: [] }
      - { after: 1d, signal: app.opened, expect: { stage: gold, sent: [Gold] } }

  - test: a timer is a live input, and the imported values go before it
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 1h
        history:
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { tier: gold } }
      - { after: 6d, expect: { stage: basic } }
      - { after: 1d, expect: { stage: gold, sent: [Gold] } }

  - test: an imported exit condition stops the next timer's email
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 1h
        history:
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { status: lapsed } }
        expect: { status: active }
      - { after: 7d, expect: { status: exited, sent: [] } }

  - test: waking moves the run once, in the present, with actions
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 1h
        history:
          - { signal: crm.updated, time: 2023-01-01T00:00:00Z, attributes: { tier: gold } }
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { tier: gold } }
        wake: true
        expect: { stage: gold, sent: [Gold] }
      - { after: 1h, signal: app.opened, expect: { sent: [] } }

  - test: an old signal fires no transition, even when the run is woken
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 1h
        history:
          - { signal: plan.upgraded, time: 2024-01-01T00:00:00Z }
        wake: true
        expect: { stage: basic, sent: [] }

  - test: an old signal counts for happened once the run is woken
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 1h
        history:
          - { signal: award.won, time: 2024-01-01T00:00:00Z }
        expect: { stage: basic }
      - history: []
        wake: true
        expect: { stage: gold, sent: [Gold] }

  - test: an imported date arms no timer until the next live input
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 1h
        history:
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { renews: "2026-01-08T09:00:00Z" } }
        expect: { due: 7d }
      - { after: 1h, signal: app.opened, expect: { due: 3d } }
      - { after: 3d, expect: { sent: [Renewal] } }

  - test: an old row loses to a live value
    customer: { email: a@x.test }
    steps:
      - { signal: member.joined, attributes: { status: current } }
      - after: 1h
        history:
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { status: lapsed } }
        wake: true
        expect: { status: active }

  - test: a row from after the start moves the run, without actions
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 2d
        history:
          - { signal: plan.upgraded, time: 2026-01-06T09:00:00Z }
        wake: true
        expect: { stage: gold, sent: [] }

  - test: waking a held run sends nothing until it is resumed
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - hold: checking
      - after: 1h
        history:
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { tier: gold } }
        wake: true
        expect: { stage: basic, sent: [] }
      - { after: 1h, resume: checked, expect: { stage: gold, sent: [Gold] } }

  - test: an imported run sends nothing for the past, and its future timers act
    customer: { email: a@x.test }
    steps:
      - history:
          - { signal: member.joined, time: 2026-01-01T09:00:00Z }
        wake: true
        expect: { stage: basic, sent: [] }
      - { after: 3d, expect: { sent: [Upgrade] } }

  - test: an old status does not end the run through a recent row about something else
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 2d
        history:
          - { signal: crm.updated, time: 2023-01-01T00:00:00Z, attributes: { status: lapsed } }
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { status: current } }
          - { signal: app.opened, time: 2026-01-06T09:00:00Z }
        expect: { status: active, sent: [] }

  - test: a later row that corrects an old one leaves the run alone
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 2d
        history:
          - { signal: crm.updated, time: 2023-01-01T00:00:00Z, attributes: { status: lapsed } }
          - { signal: crm.updated, time: 2026-01-06T09:00:00Z, attributes: { status: current } }
        wake: true
        expect: { status: active }

  - test: an imported opt-out stops a live run's messages without a wake
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 1h
        history:
          - { signal: email.unsubscribed, time: 2024-01-01T00:00:00Z }
      - { after: 7d, expect: { sent: [], withdrawn: [Upgrade] } }

  - test: an imported entry does not replace today's run
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 1h
        history:
          - { signal: member.joined, time: 2024-01-01T00:00:00Z }
          - { signal: plan.upgraded, time: 2024-02-01T00:00:00Z }
        wake: true
        expect: { stage: basic, due: 7d }

  - test: an old value does not act through a later row that is followed by its correction
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 3d
        history:
          - { signal: crm.updated, time: 2023-01-01T00:00:00Z, attributes: { status: lapsed } }
          - { signal: crm.updated, time: 2026-01-06T09:00:00Z, attributes: { name: Ann } }
          - { signal: crm.updated, time: 2026-01-07T09:00:00Z, attributes: { status: current } }
        wake: true
        expect: { status: active }

  - test: an old value is not acted on silently by a later row about something else
    customer: { email: a@x.test }
    steps:
      - signal: member.joined
      - after: 3d
        history:
          - { signal: crm.updated, time: 2023-01-01T00:00:00Z, attributes: { tier: gold } }
          - { signal: crm.updated, time: 2026-01-06T09:00:00Z, attributes: { name: Ann } }
        wake: true
        expect: { stage: gold, sent: [Gold] }
