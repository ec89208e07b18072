journey: order
instance_key: signal.data.order
variables:
  order: { type: text, from: signal.data.order }
entry: [{ on: order.placed }]
stages:
  - stage: placed
    transitions:
      - { to: packed, on: order.packed }
      - { to: done, on: order.collected }
      - { after: 1d, do: [{ email: { to: "{{ customer.email }}", subject: "Late {{ vars.order }}", text: Hi } }] }
  - { stage: packed, transitions: [{ to: done, on: order.collected }] }
  - { stage: done, end: converted }
