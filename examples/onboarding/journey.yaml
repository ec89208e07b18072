journey: onboarding
title: Customer onboarding
description: Take a new account from a won deal to its first paid invoice, with signals from the CRM, support and billing.
goal: { stage: active, within: 30d }
deadline: { after: 45d, move: inactive }
variables:
  plan: { type: text, from: signal.data.plan, on: crm.deal.won }
entry:
  - on: crm.deal.won
exit:
  - { on: billing.subscription.cancelled, outcome: cancelled }
stages:
  - stage: kickoff
    title: Kickoff
    enter:
      - email: { to: "{{ customer.email }}", template: onboarding_welcome }
      - task:
          to: customer_success
          title: 'Hold a kickoff call with {{ customer.name | default: customer.id }}'
          due: 3d
          cancel_on_leave: true
    transitions:
      - { to: setup, on: crm.kickoff.completed }
  - stage: setup
    title: Setting up
    repeat:
      - every: 4d
        at_most: 3
        do:
          - email: { to: "{{ customer.email }}", template: onboarding_setup }
    transitions:
      - to: first_invoice
        when: app.setup.status == "complete" && billing.mandate.status == "active"
      - { to: blocked, on: support.ticket.opened, where: signal.data.priority == "high" }
  - stage: blocked
    title: Waiting for support
    enter:
      - task:
          to: support
          title: 'Unblock the setup for {{ customer.name | default: customer.id }}'
          due: 4h
          cancel_on_leave: true
    transitions:
      - { to: setup, on: support.ticket.solved }
  - stage: first_invoice
    title: First invoice
    transitions:
      - { to: active, on: billing.invoice.paid }
  - { stage: active, title: Active customer, end: converted }
  - { stage: inactive, title: Never activated, end: lost }
