journey: loan
title: Quick loan
goal: { stage: disbursed, within: 30d }
deadline: { after: 90d, move: expired }
identify_by: [application_id, lead_id, email, phone]   # order = precedence
instance_key: signal.data.application_id               # optional: many at once for one customer
reentry: { mode: after_exit, wait: 1d }                # never | after_exit | concurrent
variables:
  amount: { type: number, from: signal.data.amount, on: web.form.submitted }
entry:
  - on: web.form.submitted
    where: signal.data.form == "loan"
exit:
  - on: crm.lead.deleted
    outcome: withdrawn
stages:
  - stage: applied
    enter:
      - email: { to: "{{ customer.email }}", template: welcome }
    repeat:
      - every: 3d
        at_most: 5
        do: [{ email: { to: "{{ customer.email }}", template: reminder } }]
    stalled_after: 7d
    deadline:
      - { after: 10d, escalate: [{ task: { to: underwriting, title: "Chase {{ customer.name }}" } }] }
      - { after: 14d, move: abandoned }
    transitions:
      - to: documents_submitted
        on: [docs.file.uploaded, desk.ticket.closed]     # any of
        where: signal.data.kind == "kyc"                 # the signal
        when: customer.country in ["NL", "BE"]           # what is known
        keep: { officer: signal.data.agent }             # values kept on the timeline
        do: [{ webhook: { to: scoring, body: { id: "{{ customer.id }}" } } }]
      - to: nudged
        absent: email.opened                             # did not happen within
        where: signal.data.journey == "loan"
        within: 3d
  - stage: nudged
    transitions:
      - { to: documents_submitted, on: docs.file.uploaded }
      - { to: abandoned, after: 11d }
  - stage: documents_submitted
    transitions:
      - { to: live, all: [desk.check.passed, books.account.opened], within: 30d }
      - { to: abandoned, on: crm.lead.lost }
  - stage: live
    transitions:
      - to: disbursed
        when: Books.Invoice.Status == "Paid" && Desk.Department.Status == "Active"
  - stage: disbursed
    end: converted
  - stage: abandoned
    end: lost
  - stage: expired
    end: lost
