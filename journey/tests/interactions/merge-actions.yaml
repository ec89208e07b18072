journey: lead
entry: [{ on: lead.created }]
exit: [{ on: lead.left, outcome: left }]
stages:
  - stage: new
    enter: [{ email: { to: "{{ customer.email }}", subject: Welcome, text: Hi } }]
    transitions:
      - { to: calling, on: demo.booked }
      - { on: fee.paid, do: [{ email: { to: "{{ customer.email }}", subject: Receipt, text: Hi, required: true } }] }
  - stage: calling
    enter: [{ task: { to: sales, title: Call, outcomes: [won, lost], await: call } }]
    transitions:
      - { to: won, when: action.call.result == "won" && Crm.Deal.signed }
  - { stage: won, end: converted }
