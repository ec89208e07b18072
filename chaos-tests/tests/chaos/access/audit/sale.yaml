journey: sale
entry: [{ on: s.asked }]
stages:
  - stage: calling
    enter:
      - task: { to: sales, title: Call }
      - task: { to: sales, title: Write }
    transitions: [{ to: offered, on: s.offered }]
  - stage: offered
    transitions: [{ to: bought, on: s.paid }]
  - { stage: bought, end: converted }
