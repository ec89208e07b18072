journey: check
entry: [{ on: doc.sent }]
stages:
  - stage: checking
    enter: [{ task: { to: desk, title: Check, outcomes: [approved, refused], await: check } }]
    transitions:
      - { to: approved, when: action.check.result == "approved" }
      - { to: refused, when: action.check.result == "refused" }
      - { to: refused, when: action.check.status == "skipped" }
      - { to: checking, on: doc.replaced }
      - { to: second, on: doc.escalated }
      - { to: scoring, on: score.asked }
  - stage: second
    enter: [{ task: { to: desk, title: Check again, await: check } }]
    transitions: [{ to: approved, when: action.check.result == "approved" }]
  - stage: scoring
    enter: [{ call: { to: score, await: score } }]
    transitions:
      - { to: approved, when: action.score.status == "done" }
      - { on: action.failed, do: [{ log: failed }] }
      - { to: scoring, on: score.asked }
  - { stage: approved, end: converted }
  - { stage: refused, end: lost }
