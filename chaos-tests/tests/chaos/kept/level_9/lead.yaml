journey: lead
owner: 'customer.owner_email | default: "sales@example.org"'
entry:
  - { joins: pro, per_day: 100 }
  - { date: customer.renews, offset: -3d, per_day: 100 }
exit: [{ leaves: pro }]
stages:
  - stage: sorted
    transitions:
      - { to: lost, at: "2020-01-01T09:00", if_past: skip }
      - { to: open, otherwise: true }
  - stage: open
    application: CRM
    enter: [{ task: { to: sales, title: "Call {{ customer.name | upcase }}", await: call, outcomes: [won, lost] } }]
    transitions:
      - { to: won, when: action.call.result == "won" }
      - { to: lost, idle: lead.replied, for: 3650d }
      - { to: lost, after: { days: 3650, weekdays: [mon] } }
  - { stage: won, end: converted }
  - { stage: lost, end: lost }
