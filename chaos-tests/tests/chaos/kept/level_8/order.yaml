journey: order
entry: [{ on: order.placed }]
stages:
  - stage: placed
    enter:
      - email: { to: "{{ customer.email }}", template: receipt, required: true }
      - webhook: { to: crm, operation: add_note, body: { id: "7", text: Ordered } }
    transitions: [{ to: shipped, on: order.shipped }]
  - { stage: shipped, end: converted }
