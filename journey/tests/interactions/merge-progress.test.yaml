# Two runs in the same stage combine their progress. A hold on either side comes first.
identity: { names: [crm_id, email, phone, visitor] }
tests:
  - test: the union completes an all, which opens once
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: doc.payslip, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: complete, sent: [Complete] } }

  - test: the same when the other key survives
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: doc.payslip, customer: { email: b@x.test } }
      - after: 1h
        merge: { email: a@x.test }
        customer: { email: b@x.test }
        expect: { stage: complete, sent: [Complete] }

  - test: the same entry on both sides counts once
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { signal: doc.uploaded, data: { kind: tax } }
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: doc.uploaded, data: { kind: tax }, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: collecting } }
      - { signal: doc.uploaded, data: { kind: bank }, expect: { stage: complete } }

  - test: an inherited entry with a condition stays satisfied
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: doc.uploaded, data: { kind: bank }, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { signal: doc.uploaded, data: { kind: bank }, expect: { stage: collecting } }
      - { signal: doc.uploaded, data: { kind: tax }, expect: { stage: complete } }

  - test: the longer sequence is kept
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: offer.sent
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: offer.sent, customer: { email: b@x.test } }
      - { signal: offer.read, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: collecting } }
      - { signal: offer.signed, expect: { stage: signed } }

  - test: a sequence continues with the signals that the other record received
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: offer.sent
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: offer.read, customer: { email: b@x.test } }
      - { signal: doc.refused, customer: { email: b@x.test }, expect: { sent: [Refused] } }
      - { after: 1h, merge: { email: b@x.test }, expect: { sent: [] } }
      - { signal: offer.signed, expect: { stage: signed } }

  - test: an absence that the other run cancelled stays cancelled
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: app.opened, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 5d, expect: { sent: [] } }

  - test: what has acted in the other run does not act again
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: call.made, customer: { email: b@x.test }, expect: { sent: [Thanks] } }
      - { after: 1h, merge: { email: b@x.test }, expect: { sent: [] } }
      - { signal: call.made, expect: { sent: [] } }

  - test: progress in another stage is not inherited
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: offer.sent
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { override: complete, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: complete } }
      - { signal: offer.signed, expect: { stage: complete } }

  - test: the other run's hold applies before anything moves
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: doc.payslip, customer: { email: b@x.test } }
      - { hold: fraud check, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: collecting, sent: [] } }
      - { after: 1h, signal: app.opened, expect: { receipt: held } }
      - { after: 1h, resume: cleared, expect: { stage: complete, sent: [Complete] } }

  - test: the survivor's own hold does too
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - signal: doc.passport
      - hold: fraud check
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: doc.payslip, customer: { email: b@x.test } }
      - after: 1h
        merge: { email: a@x.test }
        customer: { email: b@x.test }
        expect: { stage: collecting, sent: [] }
      - { after: 1h, resume: cleared, expect: { stage: complete, sent: [Complete] } }

  - test: a timer that came due during an inherited hold fires once on resume
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { hold: fraud check, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 5d, expect: { sent: [] } }
      - { resume: cleared, expect: { sent: [Try the app] } }

  - test: the survivor's acted mark is not undone by the other run's progress
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { signal: call.made, expect: { sent: [Thanks] } }
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: a@x.test }, customer: { email: b@x.test } }
      - { signal: call.made, expect: { sent: [] } }

  - test: a cancelled absence stops a timer that came due during a hold
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - hold: checking
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { signal: app.opened, customer: { email: b@x.test } }
      - { after: 4d, merge: { email: b@x.test } }
      - { resume: checked, expect: { sent: [] } }

  - test: three runs combine
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { after: 1h, signal: loan.asked, customer: { visitor: v } }
      - { signal: doc.passport, customer: { visitor: v } }
      - { after: 1h, signal: loan.asked, customer: { phone: "+3120555001" } }
      - { signal: doc.payslip, customer: { phone: "+3120555001" } }
      - after: 1h
        signal: web.login
        customer: { email: a@x.test, phone: "+3120555001", visitor: v }
        expect: { stage: complete, sent: [Complete] }

  - test: both queues of signals are kept, in order of arrival
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - hold: one
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { hold: two, customer: { email: b@x.test } }
      - { after: 1h, signal: offer.sent }
      - { after: 1h, signal: offer.read, customer: { email: b@x.test } }
      - { after: 1h, signal: offer.signed }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: collecting } }
      - { after: 1h, resume: cleared, expect: { stage: signed } }

  - test: a signal in the other run's queue goes before a timer that came due after it
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - hold: one
      - { after: 1h, signal: loan.asked, customer: { email: b@x.test } }
      - { hold: two, customer: { email: b@x.test } }
      - { after: 1h, signal: app.opened, customer: { email: b@x.test } }
      - { after: 4d, merge: { email: b@x.test } }
      - { resume: checked, expect: { sent: [] } }
