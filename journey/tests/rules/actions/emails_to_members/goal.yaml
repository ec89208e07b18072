journey: trial
goal: { on: app.plan.bought, within: 30d, amount: signal.data.total }
entry: [{ on: app.trial.started }]
stages:
  - stage: trying
    enter: [{ signal: { type: team.trial.started, to: { members: all } } }]
    transitions: [{ to: reminded, after: 3d }]
  - stage: reminded
    enter: [{ email: { to: { members: admin }, subject: Soon, text: "Unsubscribe (unsubscribe:)" } }]
    end: neutral
