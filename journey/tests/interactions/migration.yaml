journey: loan
entry: [{ on: loan.asked }]
stages:
  - stage: collecting
    transitions:
      - { to: complete, all: [doc.passport, doc.payslip] }
      - { to: signed, sequence: [offer.sent, offer.signed] }
      - { to: nudged, absent: app.opened, within: 3d }
      - { on: doc.refused, do: [{ email: { to: "{{ customer.email }}", subject: Refused, text: Hi } }] }
      - { to: collecting, on: loan.changed }
  - stage: nudged
    enter: [{ email: { to: "{{ customer.email }}", subject: Try the app, text: Hi } }]
    transitions: [{ to: signed, on: offer.signed }]
  - stage: complete
    enter: [{ email: { to: "{{ customer.email }}", subject: Complete, text: Hi } }]
    transitions: [{ to: signed, on: offer.signed }]
  - { stage: signed, end: converted }
