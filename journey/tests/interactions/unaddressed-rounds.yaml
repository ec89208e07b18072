journey: nudge
entry: [{ on: web.joined }, { on: crm.created, stage: synced }]
stages:
  - stage: nudged
    repeat: [{ every: 10m, at_most: 2, do: [{ email: { to: "{{ customer.email }}", subject: "Round {{ round }}", text: Hi } }] }]
    transitions:
      - { to: lost, after: 1d }
      - { on: order.paid, do: [{ email: { to: "{{ customer.email }}", subject: "Receipt {{ signal.data.n }}", text: Hi } }] }
  - stage: synced
    enter:
      - webhook: { to: crm, body: {}, await: sync }
      - email: { to: "{{ customer.email }}", subject: "Code {{ action.sync.result }}", text: Hi }
    transitions: [{ to: lost, after: 1d }]
  - { stage: lost, end: lost }
