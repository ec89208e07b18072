journey: loan
entry: [{ on: loan.asked }]
stages:
  - stage: collecting
    transitions:
      - { to: complete, all: [doc.passport, doc.payslip] }
      - { to: signed, sequence: [offer.sent, offer.read, offer.signed] }
      - to: complete
        all: [{ on: doc.uploaded, where: signal.data.kind == "tax" }, { on: doc.uploaded, where: signal.data.kind == "bank" }]
      - { absent: app.opened, within: 3d, do: [{ email: { to: "{{ customer.email }}", subject: Try the app, text: Hi } }] }
      - { all: [call.made], do: [{ email: { to: "{{ customer.email }}", subject: Thanks, text: Hi } }] }
      - { on: doc.refused, do: [{ email: { to: "{{ customer.email }}", subject: Refused, text: Hi } }] }
  - stage: complete
    enter: [{ email: { to: "{{ customer.email }}", subject: Complete, text: Hi } }]
    transitions: [{ to: signed, all: [offer.sent, offer.signed] }]
  - { stage: signed, end: converted }
