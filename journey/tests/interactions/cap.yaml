journey: daily
entry: [{ on: course.joined }]
stages:
  - stage: learning
    repeat: [{ every: 1d, at_most: 4, do: [{ email: { to: "{{ customer.email }}", subject: "Day {{ round }}", text: Hi } }] }]
    transitions:
      - { on: sale.began, do: [{ email: { to: "{{ customer.email }}", subject: Sale, text: Hi } }] }
      - { on: fee.paid, do: [{ email: { to: "{{ customer.email }}", subject: Receipt, text: Hi, required: true } }] }
      - { to: done, on: course.left }
  - { stage: done, end: done }
