journey: cart
goal: { stage: paid }
entry: [{ on: cart.filled }]
exit: [{ on: cart.emptied, outcome: emptied }]
stages:
  - stage: open
    transitions:
      - { to: paid, on: order.paid }
      - { to: gift, on: gift.chosen }
      - { after: 1d, do: [{ email: { to: "{{ customer.email }}", subject: Reminder, text: Hi } }] }
      - { to: lost, after: 3d }
    leave: [{ log: left }]
  - { stage: gift, transitions: [{ to: won, after: 1h }] }
  - { stage: paid, transitions: [{ to: closed, after: 1h }] }
  - { stage: closed, end: closed }
  - { stage: won, end: converted }
  - { stage: lost, end: lost }
