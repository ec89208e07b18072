# Of two active runs, the further survives.
identity: { names: [crm_id, email, phone, visitor] }
versions:
  reversed: |
    journey: lead
    entry: [{ on: lead.created }]
    stages:
      - { stage: new, transitions: [{ to: demo, on: demo.booked }] }
      - { stage: demo, transitions: [{ to: called, on: lead.called }] }
      - { stage: called, transitions: [{ to: won, on: deal.signed }] }
      - { stage: won, end: converted }
tests:
  - test: a stage that the other leads to wins, although its run is younger
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { after: 1h, signal: lead.called, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: called, status: active, actions: [] } }
      - { signal: demo.booked, expect: { receipt: moved, stage: demo } }

  - test: the same when the other key survives
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { after: 1h, signal: lead.called, customer: { email: b@x.test } }
      - after: 1h
        merge: { email: a@x.test }
        customer: { email: b@x.test }
        expect: { stage: called, status: active, actions: [] }
      - { signal: demo.booked, expect: { receipt: moved, stage: demo } }

  - test: being reachable counts before the number of moves
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - signal: lead.rushed
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { signal: lead.called, customer: { email: b@x.test } }
      - { signal: demo.booked, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: signing } }

  - test: on separate branches, more moves from the entry win
    customer: { email: a@x.test }
    steps:
      - { signal: lead.created, customer: { email: b@x.test } }
      - { signal: lead.mailed, customer: { email: b@x.test } }
      - { signal: trial.started, customer: { email: b@x.test } }
      - { after: 1h, signal: lead.created }
      - signal: lead.called
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: trial } }

  - test: going round a loop adds nothing
    customer: { email: a@x.test }
    steps:
      - { signal: lead.created, customer: { email: b@x.test } }
      - { signal: lead.called, customer: { email: b@x.test } }
      - { signal: demo.booked, customer: { email: b@x.test } }
      - { after: 1h, signal: lead.created }
      - signal: lead.called
      - signal: demo.booked
      - signal: demo.cancelled
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: demo } }

  - test: in the same stage, the first visit wins and keeps its timers
    customer: { email: a@x.test }
    steps:
      - { signal: lead.created, customer: { email: b@x.test } }
      - { after: 1h, signal: lead.created }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: new, due: 10d } }

  - test: in different stages that are equally far, the last visit wins
    customer: { email: a@x.test }
    steps:
      - { signal: lead.created, customer: { email: b@x.test } }
      - { after: 1h, signal: lead.created }
      - { after: 1h, signal: lead.called }
      - { after: 1h, signal: lead.mailed, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: mailed } }

  - test: a run without an incident wins in the same stage
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - { signal: lead.broken, expect: { incident: customer.missing } }
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { due: 241h } }

  - test: an incident does not outweigh being further
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { signal: lead.mailed, customer: { email: b@x.test } }
      - { signal: lead.broken, customer: { email: b@x.test }, expect: { incident: customer.missing } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: mailed } }

  - test: the version that the runs are on now decides
    version: reversed
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - signal: demo.booked
      - { after: 1h, signal: lead.created, customer: { email: b@x.test } }
      - { signal: demo.booked, customer: { email: b@x.test } }
      - { signal: lead.called, customer: { email: b@x.test } }
      - { after: 1h, migrate: {} }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: demo } }

  - test: the signal that links the records is processed by the survivor
    customer: { email: a@x.test }
    steps:
      - signal: lead.created
      - { after: 1h, signal: lead.created, customer: { visitor: v } }
      - { signal: lead.called, customer: { visitor: v } }
      - after: 1h
        signal: demo.booked
        customer: { email: a@x.test, visitor: v }
        expect: { stage: demo, status: active }
