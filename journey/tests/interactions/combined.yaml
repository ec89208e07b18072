journey: shop
entry: [{ on: cart.filled }]
exit: [{ on: cart.emptied, outcome: emptied }]
variables:
  starts: { type: time, from: signal.data.starts }
stages:
  - stage: open
    repeat: [{ every: 12h, at_most: 2, do: [{ email: { to: "{{ customer.email }}", subject: "Nudge {{ round }}", text: Hi } }] }]
    remind: [{ before: vars.starts, by: [12h], do: [{ email: { to: "{{ customer.email }}", subject: Soon, text: Hi } }] }]
    transitions:
      - { to: paid, on: order.paid, do: [{ email: { to: "{{ customer.email }}", subject: Offer, text: Hi } }, { email: { to: "{{ customer.email }}", subject: Receipt, text: Hi, required: true } }] }
      - { on: code.asked, do: [{ email: { to: "{{ customer.email }}", subject: Code, text: Hi } }] }
      - { all: [call.made], do: [{ email: { to: "{{ customer.email }}", subject: Thanks, text: Hi } }] }
      - { to: vip, when: customer.vip }
  - { stage: vip, enter: [{ email: { to: "{{ customer.email }}", subject: Vip, text: Hi } }], transitions: [{ to: paid, on: order.paid }] }
  - { stage: paid, transitions: [{ to: done, on: order.delivered }] }
  - { stage: done, end: converted }
