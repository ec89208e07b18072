# Run it with: sojourn journey test examples/colour/colour.test.yaml
tests:
  - test: a loan is paid out when both applications agree
    customer: { application_id: l-1, email: ann@example.org }
    steps:
      - signal: web.form.submitted
        data: { form: loan, application_id: l-1, amount: 900 }
        attributes: { name: Ann, country: NL }
        expect: { receipt: started, stage: applied, actions: [email], vars: { amount: 900 }, due: 3d }
      - after: 1d
        signal: docs.file.uploaded
        data: { application_id: l-1, kind: photo }
        expect: { receipt: unmatched, stage: applied }
      - signal: docs.file.uploaded
        data: { application_id: l-1, kind: kyc, agent: bo }
        expect: { receipt: moved, stage: documents_submitted, actions: [webhook] }
      - signal: books.account.opened
        expect: { receipt: unmatched, waits: [desk.check.passed] }
      - signal: desk.check.passed
        expect: { receipt: moved, stage: live }
      - signal: Books.Invoice.updated
        data: { Status: Paid }
        expect: { receipt: recorded, stage: live }
      - after: 2d
        signal: Desk.Department.updated
        data: { Status: Active }
        expect: { receipt: moved, stage: disbursed, status: completed, outcome: converted }

  - test: silence is nudged, then abandoned
    customer: { application_id: l-2, email: bob@example.org }
    steps:
      - signal: web.form.submitted
        data: { form: loan, application_id: l-2 }
      - after: 3d
        expect: { stage: nudged }
      - after: 11d
        expect: { stage: abandoned, status: completed, outcome: lost }
      - signal: web.form.submitted
        data: { form: loan, application_id: l-2 }
        expect: { receipt: refused }
      - after: 1d
        signal: web.form.submitted
        data: { form: loan, application_id: l-2 }
        expect: { receipt: started, stage: applied }

  - test: a customer who opened the mail is reminded, then chased, then abandoned
    customer: { application_id: l-3, email: cy@example.org }
    steps:
      - signal: web.form.submitted
        data: { form: loan, application_id: l-3 }
        attributes: { name: Cy }
      - after: 1d
        signal: email.opened
        data: { journey: loan }
        expect: { receipt: unmatched, stage: applied }
      - after: 8d
        expect: { stage: applied, actions: [email, email, email] }
      - after: 1d
        expect: { stage: applied, actions: [task] }
      - after: 4d
        expect: { stage: abandoned, actions: [email] }

  - test: a deleted lead leaves wherever it is
    customer: { application_id: l-4, email: di@example.org }
    steps:
      - signal: web.form.submitted
        data: { form: loan, application_id: l-4 }
      - signal: crm.lead.deleted
        expect: { receipt: exited, status: exited, outcome: withdrawn }

  - test: by hand
    customer: { application_id: l-5, email: ed@example.org }
    steps:
      - signal: web.form.submitted
        data: { form: loan, application_id: l-5 }
      - hold: a question is open
        expect: { status: held }
      - signal: docs.file.uploaded
        data: { kind: kyc, application_id: l-5 }
        attributes: { country: BE }
        expect: { receipt: held, stage: applied }
      - resume: answered
        expect: { status: active, stage: documents_submitted }
      - override: lvie
        expect: { refused: "did you mean `live`" }
      - override: live
        expect: { stage: live }
      - stop: given_up
        expect: { status: stopped, outcome: given_up }
