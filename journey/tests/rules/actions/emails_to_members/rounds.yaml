journey: rounds
entry: [{ on: app.payment.failed }]
stages:
  - stage: failing
    repeat:
      every: 4h
      at_most: 2
      do:
        - email: { to: { members: all }, subject: "Notice {{ round }}", text: "Unsubscribe (unsubscribe:)" }
    transitions: [{ to: lost, after: 30d }]
  - { stage: lost, end: lost }
