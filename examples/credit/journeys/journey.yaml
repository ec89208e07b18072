# Who asks for a credit gets an e-mail; a program scores them, and what it leaves a person decides. `python3 examples/credit/run.py`
# shows all of it.
journey: credit
title: From asking to an answer
goal: { stage: granted, within: 3d }
variables:
  amount: { type: number, from: signal.data.amount, on: web.credit.asked }
entry:
  - on: web.credit.asked
stages:
  - stage: asked
    enter:
      - email: { to: "{{ customer.email }}", template: asked, required: true }
      - call: { to: score, amount: "{{ vars.amount }}", await: score }
    transitions:
      - { to: granted, when: action.score.result.points >= 600 }
      - { to: looked_at, when: action.score.status == "done" }
      - { to: looked_at, when: action.score.status == "failed" }
  - stage: looked_at
    enter:
      - task:
          to: underwriting
          title: "{{ customer.name }} asks for {{ vars.amount }}"
          due: 2d
          await: decision
    stalled_after: 2d
    transitions:
      - { to: granted, when: action.decision.result == "yes" }
      - { to: declined, when: action.decision.status == "done" }
  - stage: granted
    enter: [{ email: { to: "{{ customer.email }}", template: granted, required: true } }]
    end: converted
  - stage: declined
    end: lost
