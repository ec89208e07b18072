journey: spare
entry: [{ on: s.never }]
stages:
  - stage: waiting
    transitions: [{ to: done, on: s.never_again }]
  - { stage: done, end: converted }
