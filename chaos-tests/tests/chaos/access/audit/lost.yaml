# Its action needs data that never arrives, which causes an incident.
journey: lost
entry: [{ on: l.start }]
stages:
  - stage: here
    enter:
      - log: { body: { who: "{{ signal.data.nobody }}" } }
    transitions: [{ to: gone, on: l.leave }]
  - { stage: gone, end: left }
