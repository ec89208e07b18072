journey: visit
variables:
  starts: { type: time, from: signal.data.starts }
  room: { type: text, from: signal.data.room }
  total: { type: number, from: "(has(vars.total) ? vars.total : 0) + signal.data.amount" }
entry: [{ on: visit.booked }]
stages:
  - stage: booked
    remind:
      - before: vars.starts
        by: [2d, 1h]
        do: [{ email: { to: "{{ customer.email }}", subject: "Round {{ round }}", text: Hi } }]
    transitions:
      - { to: ready, when: Books.Invoice.Status == "Paid" && Desk.Form.Status == "Signed" }
      - { to: done, on: visit.attended }
      - { on: visit.greeted, do: [{ email: { to: "{{ customer.email }}", subject: "Dear {{ customer.name }}", text: Hi } }] }
  - { stage: ready, transitions: [{ to: done, on: visit.attended }] }
  - { stage: done, end: converted }
