# For the tests of the SDKs' workers.
journey: scoring
entry: [{ on: score.asked }]
stages:
  - stage: asked
    enter: [{ call: { to: score, task: "{{ signal.data.task }}", await: score } }]
    transitions:
      - { to: scored, when: action.score.result.points == 700 }
      - { to: failed, when: action.score.status == "failed" }
  - { stage: scored, end: scored }
  - { stage: failed, end: failed }
