journey: reminders
entry: [{ on: app.trial.started }]
variables:
  ends: { type: time, from: signal.data.ends }
stages:
  - stage: trying
    remind:
      before: vars.ends
      by: [10h, 6h]
      do:
        - email: { to: { members: all }, subject: "Reminder {{ round }}", text: "Unsubscribe (unsubscribe:)" }
    transitions: [{ to: lost, after: 30d }]
  - { stage: lost, end: lost }
