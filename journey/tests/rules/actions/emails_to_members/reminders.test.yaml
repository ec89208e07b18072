contact:
  quiet: [{ of: email, from: "21:00", to: "08:00" }]
versions:
  old: |
    journey: reminders
    entry: [{ on: app.trial.started }]
    variables:
      ends: { type: time, from: signal.data.ends }
    stages:
      - stage: evaluating
        remind:
          before: vars.ends
          by: [10h, 6h]
          do:
            - email: { to: { members: all }, subject: "Reminder {{ round }}", text: "Unsubscribe (unsubscribe:)" }
        transitions: [{ to: lost, after: 30d }]
      - { stage: lost, end: lost }
tests:
  - test: a reminder replaces one from before its stage was renamed
    customer: { account_id: acme }
    version: old
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, member_of: [{ account_id: acme }] }
      - { signal: app.trial.started, data: { ends: "2026-01-07T10:00:00Z" } }
      - { at: "2026-01-07T01:00:00Z", expect: { actions: [email], sent: [] } }
      - migrate: { stages: { evaluating: trying } }
      - { after: 8h, expect: { sent: [Reminder 2], withdrawn: [Reminder 1] } }

  - test: a new date withdraws a reminder from before its stage was renamed
    customer: { account_id: acme }
    version: old
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, member_of: [{ account_id: acme }] }
      - { signal: app.trial.started, data: { ends: "2026-01-07T10:00:00Z" } }
      - { at: "2026-01-07T01:00:00Z", expect: { actions: [email], sent: [] } }
      - migrate: { stages: { evaluating: trying } }
      - { signal: app.trial.started, data: { ends: "2026-02-07T10:00:00Z" } }
      - { after: 8h, expect: { sent: [], withdrawn: [Reminder 1] } }
