journey: quote
reentry: { mode: concurrent }
entry: [{ on: quote.asked }]
stages:
  - stage: open
    transitions:
      - { to: accepted, on: quote.accepted }
      - { after: 1d, do: [{ email: { to: "{{ customer.email }}", subject: Reminder, text: Hi } }] }
  - { stage: accepted, end: converted }
