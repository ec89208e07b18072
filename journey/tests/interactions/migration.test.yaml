# An identical trigger keeps its progress, and a changed one is rebuilt from the visit's signals.
identity: { names: [crm_id, email, phone, visitor] }
versions:
  longer: |
    journey: loan
    entry: [{ on: loan.asked }]
    stages:
      - stage: collecting
        transitions:
          - { to: complete, all: [doc.reference, doc.payslip, doc.passport] }
          - { to: signed, sequence: [offer.sent, offer.read, offer.signed] }
          - { to: lost, absent: app.opened, within: 3d }
          - { on: doc.refused, do: [{ log: refused }] }
          - { to: collecting, on: loan.changed }
      - { stage: complete, transitions: [{ to: signed, on: offer.signed }] }
      - { stage: signed, end: converted }
      - { stage: lost, end: lost }
  renamed: |
    journey: loan
    entry: [{ on: loan.asked }]
    stages:
      - stage: waiting
        transitions:
          - { to: nudged, absent: app.opened, within: 3d }
          - { to: complete, all: [doc.passport, doc.payslip] }
      - { stage: nudged, transitions: [{ to: signed, on: offer.signed }] }
      - { stage: complete, transitions: [{ to: signed, on: offer.signed }] }
      - { stage: signed, end: converted }
tests:
  - test: an identical trigger keeps its progress and its timer in a renamed stage
    version: renamed
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - { after: 1d, migrate: { stages: { waiting: collecting } }, expect: { stage: collecting, due: 3d, actions: [] } }
      - { signal: doc.payslip, expect: { stage: complete } }

  - test: a shorter all that is now complete opens
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - signal: doc.payslip
      - { after: 1d, migrate: {}, expect: { stage: complete, sent: [Complete] } }

  - test: a shorter all waits only for what is missing, and nothing acts in the replay
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - signal: doc.refused
      - { after: 1d, migrate: {}, expect: { stage: collecting, actions: [] } }
      - { signal: doc.payslip, expect: { stage: complete } }

  - test: a longer all keeps what has arrived
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - { after: 1d, migrate: { to: longer } }
      - { signal: doc.payslip, expect: { stage: collecting } }
      - { signal: doc.reference, expect: { stage: complete } }

  - test: a sequence is rebuilt in order
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { after: 1m, signal: offer.sent }
      - { after: 1m, signal: offer.signed }
      - { after: 1d, migrate: {}, expect: { stage: signed } }

  - test: signals in the wrong order do not complete it
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { after: 1m, signal: offer.signed }
      - { after: 1m, signal: offer.sent }
      - { after: 1d, migrate: {}, expect: { stage: collecting } }
      - { signal: offer.signed, expect: { stage: signed } }

  - test: signals of an earlier visit do not count
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - { after: 1h, signal: loan.changed }
      - signal: doc.payslip
      - { after: 1d, migrate: {}, expect: { stage: collecting } }

  - test: an absence with a new target stays cancelled
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { after: 1h, signal: app.opened }
      - { after: 1d, migrate: {} }
      - { after: 9d, expect: { stage: collecting, sent: [] } }

  - test: an absence with a new target keeps its period
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { after: 2d, migrate: {}, expect: { due: 3d } }
      - { after: 1d, expect: { stage: nudged, sent: [Try the app] } }

  - test: progress survives a migration and its rollback
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - signal: app.opened
      - { after: 1h, migrate: { to: longer } }
      - { after: 1h, migrate: {} }
      - { after: 5d, signal: doc.payslip, expect: { stage: complete, sent: [Complete] } }

  - test: a held run opens its completed trigger only on resume
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - signal: doc.payslip
      - hold: checking
      - { after: 1h, migrate: {}, expect: { stage: collecting, sent: [] } }
      - { after: 1h, resume: checked, expect: { stage: complete, sent: [Complete] } }

  - test: a signal that waits for a hold counts after the migration
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - hold: checking
      - { after: 1h, signal: doc.payslip }
      - { after: 1h, migrate: {}, expect: { stage: collecting } }
      - { after: 1h, resume: checked, expect: { stage: complete, sent: [Complete] } }

  - test: a signal that was released from a hold is replayed
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - hold: checking
      - { after: 1h, signal: doc.payslip }
      - { after: 1h, resume: checked }
      - signal: doc.passport
      - { after: 1h, migrate: {}, expect: { stage: complete } }

  - test: a row from before the start is not replayed
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - after: 1h
        history:
          - { signal: doc.payslip, time: 2024-01-01T00:00:00Z }
      - { after: 1h, migrate: {}, expect: { stage: collecting, sent: [] } }

  - test: progress from a merge survives a migration
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: doc.payslip, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 1h, migrate: {}, expect: { stage: complete, sent: [Complete] } }

  - test: the survivor's own signals are replayed after its key has changed
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - signal: doc.payslip
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: a@x.test }, customer: { email: b@x.test } }
      - { after: 1h, migrate: {}, expect: { stage: complete, sent: [{ subject: Complete, to: b@x.test }] } }

  - test: an absence that the merged run cancelled stays cancelled when its target changes
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: app.opened, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 1h, migrate: {} }
      - { after: 9d, expect: { stage: collecting, sent: [] } }

  - test: a hold, a merge and a migration send one message, on resume
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { hold: checking, customer: { email: b@x.test } }
      - { signal: doc.payslip, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: a@x.test }, customer: { email: b@x.test }, expect: { sent: [] } }
      - { after: 1h, migrate: {}, expect: { stage: collecting, sent: [] } }
      - { after: 1h, resume: checked, expect: { stage: complete, sent: [Complete] } }

  - test: rebuilt progress is inherited in a later merge
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: doc.payslip, customer: { email: b@x.test } }
      - { after: 1h, migrate: {}, expect: { sent: [] } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: complete, sent: [Complete] } }

  - test: migrating back and forth repeats no message
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - signal: doc.payslip
      - { after: 1d, migrate: {}, expect: { sent: [Complete] } }
      - { migrate: { to: longer }, expect: { sent: [] } }
      - { migrate: {}, expect: { sent: [] } }

  - test: a manual move starts a new visit for the replay too
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - { after: 1m, override: complete }
      - override: collecting
      - signal: doc.payslip
      - { migrate: {}, expect: { stage: collecting } }

  - test: a sequence that the merged run began survives a migration
    version: longer
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: offer.sent, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 1h, migrate: {} }
      - { signal: offer.signed, expect: { stage: signed } }
