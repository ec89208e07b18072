journey: review
entry: [{ on: review.requested }]
stages:
  - stage: queued
    stalled_after: 1s
    transitions: [{ to: reviewed, on: review.finished }]
  - { stage: reviewed, end: converted }
