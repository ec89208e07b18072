journey: member
entry: [{ on: member.joined }]
exit: [{ when: customer.status == "lapsed", outcome: lapsed }]
stages:
  - stage: basic
    transitions:
      - { to: gold, when: customer.tier == "gold" }
      - { to: gold, on: plan.upgraded }
      - { to: gold, when: happened(award.won) }
      - { at: customer.renews, do: [{ email: { to: "{{ customer.email }}", subject: Renewal, text: Hi } }] }
      - { after: 7d, do: [{ email: { to: "{{ customer.email }}", subject: Upgrade, text: Hi } }] }
      - { on: app.opened, do: [{ log: opened }] }
  - stage: gold
    enter: [{ email: { to: "{{ customer.email }}", subject: Gold, text: Hi } }]
    transitions: [{ to: gone, on: member.left }]
  - { stage: gone, end: lost }
