# Runs on people and on accounts. A person's action moves their accounts, which tell their admins.
journey: relay
entry:
  - { on: app.source.connected, stage: acted }
  - { on: team.source.connected, where: signal.data.by == "ann", stage: onboarded }
  - { on: team.onboarded, stage: told }
stages:
  - stage: acted
    enter:
      - signal: { type: team.source.connected, to: accounts, data: { by: "{{ customer.id }}" }, await: sent }
    transitions:
      - { to: alone, when: action.sent.status == "skipped" }
      - { to: shared, when: action.sent.status == "done" }
  - stage: onboarded
    enter: [{ signal: { type: team.onboarded, to: { members: [admin] } } }]
    end: onboarded
  - { stage: told, end: told }
  - { stage: alone, end: alone }
  - { stage: shared, end: shared }
