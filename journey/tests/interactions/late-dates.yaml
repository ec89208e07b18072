journey: visit
entry: [{ on: visit.asked }, { on: visit.booked, stage: booked }]
stages:
  - stage: asking
    enter: [{ call: { to: calendar, await: lookup } }]
    transitions:
      - { to: due, at: action.lookup.result }
      - { to: undated, otherwise: true }
  - stage: booked
    remind:
      before: crm.visit.date
      by: [1d]
      do: [{ email: { to: "{{ customer.email }}", subject: Tomorrow, text: Hi } }, { call: { to: sms } }]
    transitions: [{ to: due, at: crm.visit.date }]
  - { stage: due, end: due }
  - { stage: undated, end: undated }
