journey: offer
goal: { stage: paid, within: 7d }
entry: [{ on: web.visited }]
stages:
  - { stage: browsing, transitions: [{ to: choose, on: web.joined }, { to: paid, on: order.paid }] }
  - stage: choose
    split:
      name: offer
      groups:
        - { group: control, share: 50, to: waiting, holdout: true }
        - { group: discount, share: 50, to: offered }
  - stage: offered
    enter: [{ email: { to: "{{ customer.email }}", subject: Discount, text: Hi } }]
    transitions: [{ to: paid, on: order.paid }]
  - { stage: waiting, transitions: [{ to: paid, on: order.paid }] }
  - { stage: paid, end: converted }
