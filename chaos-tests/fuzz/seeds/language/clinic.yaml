journey: visit
title: A visit to the clinic
zone: Europe/Amsterdam
lookback: 1h
identify_by: [patient]
instance_key: signal.data.visit
variables:
  begins: { type: time, from: signal.data.begins }
  doctor: { type: text, from: signal.data.doctor }
entry:
  - on: clinic.visit.planned
exit:
  - { on: clinic.visit.cancelled, outcome: cancelled }
stages:
  - stage: planned
    deadline:
      - { after: { field: vars.begins, offset: -24h }, escalate: [{ log: "{{ customer.id }}: tomorrow at {{ vars.begins.getHours() }}" }] }
    transitions:
      - { to: ready, all: [clinic.form.filled, clinic.insurance.checked], when: customer.consent == true }
      - { to: missed, after: { field: vars.begins, offset: 15m } }
  - stage: ready
    transitions:
      - { to: seen, on: clinic.visit.done }
      - { to: missed, after: { field: vars.begins, offset: 15m }, when: clinic.door.opened != true }
  - { stage: seen, end: seen }
  - { stage: missed, end: missed }
