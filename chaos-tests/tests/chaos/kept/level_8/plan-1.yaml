journey: plan
entry: [{ on: plan.chosen }]
stages:
  - stage: step_1
    transitions: [{ to: done, on: plan.paid }]
  - { stage: done, end: converted }
