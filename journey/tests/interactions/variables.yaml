journey: cart
entry: [{ on: cart.started }]
exit:
  - { when: signal.data.amount > 1000, outcome: large }
  - { when: signal.data.status == "cancelled", outcome: cancelled }
variables:
  url: { type: text, from: signal.data.url, on: [cart.started, cart.moved] }
  plan: { from: customer.plan, on: cart.priced }
  added: { from: "has(vars.added) ? vars.added + 1 : 1", on: cart.added }
stages:
  - { stage: open, transitions: [{ to: done, on: order.placed }, { to: paying, on: payment.started }] }
  - { stage: paying, transitions: [{ to: done, on: order.placed }] }
  - { stage: done, end: converted }
