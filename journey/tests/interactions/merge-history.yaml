journey: trial
entry: [{ on: trial.started }]
stages:
  - stage: trying
    transitions:
      - { to: using, on: app.used }
      - { to: bought, on: order.paid }
      - { to: bought, all: [card.added, plan.chosen] }
      - { to: bought, when: Crm.Deal.Status == "won" }
      - { after: 1d, do: [{ email: { to: "{{ customer.email }}", subject: Tips, text: Hi } }] }
  - { stage: using, transitions: [{ to: bought, on: order.paid }] }
  - { stage: bought, end: converted }
