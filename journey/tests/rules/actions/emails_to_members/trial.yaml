journey: trial
entry: [{ on: app.trial.started }]
exit: [{ on: app.plan.bought, outcome: converted }]
variables:
  ends: { type: time, from: signal.data.ends }
stages:
  - stage: trying
    title: On trial
    remind:
      before: vars.ends
      by: [3d]
      do:
        - email:
            to: { members: [admin, billing] }
            subject: "{{ customer.name }}: {{ account.name }} has until {{ vars.ends | date: '%d %B' }}"
            text: "Unsubscribe (unsubscribe:)"
    transitions:
      - on: app.news.posted
        do:
          - email:
              to: { members: all }
              subject: "{{ signal.data.title }} ({{ execution.stage_title }}, {{ account.address.city }})"
              text: "Unsubscribe (unsubscribe:)"
              await: news
      - { to: failing, on: app.payment.failed }
  - stage: failing
    enter:
      - email: { to: { members: admin }, subject: Payment failed, text: x, required: true }
      - email: { to: { members: admin }, subject: Need help?, text: "Unsubscribe (unsubscribe:)", only_in_stage: true }
    transitions: [{ to: trying, on: app.payment.made }, { to: lost, after: 30d }]
  - { stage: lost, end: lost }
