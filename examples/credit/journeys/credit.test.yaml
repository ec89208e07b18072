# Run it with: sojourn journey test examples/credit/journeys/credit.test.yaml
tests:
  - test: a good score needs nobody
    customer: { email: ann@example.org }
    steps:
      - signal: web.credit.asked
        data: { amount: 900 }
        attributes: { name: Ann, email: ann@example.org }
        expect: { stage: asked, actions: [email, call] }
      - result: { action: score, is: done, gives: { points: 700 } }
        expect: { stage: granted, outcome: converted, goal: in_time, actions: [email] }

  - test: what the program leaves, a person decides
    customer: { email: bob@example.org }
    steps:
      - signal: web.credit.asked
        data: { amount: 90000 }
        attributes: { name: Bob, email: bob@example.org }
      - result: { action: score, is: done, gives: { points: 100 } }
        expect: { stage: looked_at, actions: [task] }
      - result: { action: decision, is: done, gives: "no" }
        expect: { stage: declined, outcome: lost }
