# The tutorial's journey: a shop welcomes a customer who signed up.
journey: welcome
title: From sign-up to first order
goal: { stage: customer, within: 30d }
deadline: { after: 60d, move: lost }
variables:
  plan: { type: text, from: signal.data.plan, on: web.signup }
entry:
  - on: web.signup
exit:
  - on: crm.person.deleted
    outcome: withdrawn
stages:
  - stage: signed_up
    title: Signed up
    enter:
      - log: { text: "welcome, {{ customer.id }}" }
    stalled_after: 7d
    transitions:
      - to: confirmed
        on: web.email.confirmed
      - to: nudged
        absent: web.email.confirmed
        within: 2s
  - stage: nudged
    title: Reminded to confirm
    enter:
      - log: { text: "{{ customer.id }}, please confirm your address" }
    transitions:
      - { to: confirmed, on: web.email.confirmed }
      - { to: lost, after: 14d }
  - stage: confirmed
    title: Confirmed
    transitions:
      - to: customer
        when: Shop.Order.status == "paid" && Shop.Order.total >= 20
      - { to: lost, after: 30d }
  - stage: customer
    title: First order paid
    end: converted
  - stage: lost
    end: lost
