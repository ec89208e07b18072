journey: route
entry:
  - { on: web.signup, stage: language }
  - { on: loan.asked, stage: scoring }
  - { on: visit.booked, stage: dated }
stages:
  - stage: language
    transitions:
      - { to: fallback, otherwise: true }
      - { to: matched, when: customer.language == "de" }
      - { to: other, when: customer.language != "de" && customer.country == "DE" }
  - stage: scoring
    enter: [{ call: { to: score, await: score } }]
    transitions:
      - { to: matched, when: action.score.result > 600 }
      - { to: fallback, otherwise: true }
  - stage: dated
    transitions:
      - { to: matched, at: customer.visit, if_past: skip }
      - { to: fallback, otherwise: true }
  - { stage: matched, end: converted }
  - { stage: other, end: other }
  - { stage: fallback, end: fallback }
