journey: lead
entry: [{ on: lead.created }]
stages:
  - stage: new
    transitions:
      - { to: called, on: lead.called }
      - { to: mailed, on: lead.mailed }
      - { to: signing, on: lead.rushed }
      - { on: lead.broken, do: [{ log: "{{ customer.missing }}" }] }
      - { to: lost, after: 10d }
  - { stage: called, transitions: [{ to: demo, on: demo.booked }] }
  - stage: mailed
    transitions:
      - { to: trial, on: trial.started }
      - { on: lead.broken, do: [{ log: "{{ customer.missing }}" }] }
  - { stage: trial, transitions: [{ to: won, on: deal.signed }] }
  - { stage: demo, transitions: [{ to: called, on: demo.cancelled }, { to: signing, on: demo.given }] }
  - { stage: signing, transitions: [{ to: won, on: deal.signed }] }
  - { stage: won, end: converted }
  - { stage: lost, end: lost }
