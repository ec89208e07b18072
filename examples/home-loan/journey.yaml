journey: home_loan
title: Loan application
description: Collect three documents, check the applicant's credit, and refer borderline cases to an underwriter.
goal: { stage: paid_out, within: 45d }
reentry: { mode: after_exit }
variables:
  amount: { type: number, from: signal.data.amount, on: loan.application.submitted }
  score: { type: number, from: signal.data.score, on: loan.credit.scored }
entry:
  - on: loan.application.submitted
exit:
  - { on: loan.application.withdrawn, outcome: withdrawn }
stages:
  - stage: documents
    title: Collecting documents
    enter:
      - email: { to: "{{ customer.email }}", template: loan_documents }
    repeat:
      - every: 3d
        at_most: 3
        do:
          - email: { to: "{{ customer.email }}", template: loan_reminder }
    stalled_after: 14d
    transitions:
      - to: credit_check
        all:
          - { on: loan.document.uploaded, where: signal.data.kind == "id" }
          - { on: loan.document.uploaded, where: signal.data.kind == "payslip" }
          - { on: loan.document.uploaded, where: signal.data.kind == "bank_statement" }
      - { to: expired, after: 21d }
  - stage: credit_check
    title: Credit check
    transitions:
      - { to: offered, on: loan.credit.scored, where: signal.data.score >= 650 }
      - { to: referred, on: loan.credit.scored, where: signal.data.score >= 550 }
      - { to: declined, on: loan.credit.scored }
  - stage: referred
    title: With an underwriter
    enter:
      - task:
          to: underwriting
          title: 'Review the application from {{ customer.name | default: customer.id }} (score {{ vars.score }})'
          due: 1d
          await: review
          outcomes: [approve, decline]
          cancel_on_leave: true
    transitions:
      - { to: offered, when: action.review.result == "approve" }
      - { to: declined, when: action.review.result == "decline" }
  - stage: offered
    title: Offer sent
    enter:
      - email: { to: "{{ customer.email }}", template: loan_offer, required: true }
    transitions:
      - { to: signed, on: loan.offer.signed }
      - { to: expired, after: 21d }
  - stage: signed
    title: Offer signed
    transitions:
      - { to: paid_out, on: loan.funds.released }
  - { stage: paid_out, title: Paid out, end: converted }
  - { stage: declined, title: Declined, end: lost }
  - { stage: expired, title: Expired, end: lost }
