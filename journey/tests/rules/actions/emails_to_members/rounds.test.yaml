contact:
  quiet: [{ of: email, from: "21:00", to: "08:00" }]
versions:
  old: |
    journey: rounds
    entry: [{ on: app.payment.failed }]
    stages:
      - stage: late
        repeat:
          every: 4h
          at_most: 2
          do:
            - email: { to: { members: all }, subject: "Notice {{ round }}", text: "Unsubscribe (unsubscribe:)" }
        transitions: [{ to: lost, after: 30d }]
      - { stage: lost, end: lost }
  with_card: |
    journey: rounds
    entry: [{ on: app.payment.failed }]
    stages:
      - stage: failing
        repeat:
          every: 4h
          at_most: 2
          do:
            - email:
                to: { members: all }
                subject: "Notice {{ round }}"
                text: "{% if round == 2 %}{{ account.card }}{% endif %} Unsubscribe (unsubscribe:)"
        transitions: [{ to: lost, after: 30d }]
      - { stage: lost, end: lost }
  with_extra: |
    journey: rounds
    entry: [{ on: app.payment.failed }]
    stages:
      - stage: failing
        repeat:
          - every: 5h
            at_most: 1
            do:
              - email: { to: { members: all }, subject: Extra, text: "Unsubscribe (unsubscribe:)" }
          - every: 4h
            at_most: 2
            do:
              - email: { to: { members: all }, subject: "Notice {{ round }}", text: "Unsubscribe (unsubscribe:)" }
        transitions: [{ to: lost, after: 30d }]
      - { stage: lost, end: lost }
tests:
  - test: a member gets only the last of the night's rounds
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, member_of: [{ account_id: acme }] }
      - { at: "2026-01-05T22:00:00Z", signal: app.payment.failed }
      - after: 11h
        expect: { sent: [Notice 2], withdrawn: [Notice 1] }

  - test: a member who is awake gets every round
    customer: { account_id: acme }
    steps:
      - { signal: app.joined, customer: { email: bo@x.test }, attributes: { time_zone: Asia/Tokyo }, member_of: [{ account_id: acme }] }
      - { at: "2026-01-05T22:00:00Z", signal: app.payment.failed }
      - after: 11h
        expect: { sent: [Notice 1, Notice 2], withdrawn: [] }

  - test: a round replaces one from before its stage was renamed
    customer: { account_id: acme }
    version: old
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, member_of: [{ account_id: acme }] }
      - { at: "2026-01-05T22:00:00Z", signal: app.payment.failed }
      - { after: 5h, expect: { actions: [email], sent: [] } }
      - migrate: { stages: { late: failing } }
      - after: 6h
        expect: { sent: [Notice 2], withdrawn: [Notice 1] }

  - test: renaming the stage keeps the newest round
    customer: { account_id: acme }
    version: old
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, member_of: [{ account_id: acme }] }
      - { at: "2026-01-05T22:00:00Z", signal: app.payment.failed }
      - { after: 9h, expect: { actions: [email, email], sent: [] } }
      - migrate: { stages: { late: failing } }
      - after: 2h
        expect: { sent: [Notice 2], withdrawn: [Notice 1] }

  - test: a round that is rendered late replaces the one before
    customer: { account_id: acme }
    version: with_card
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, member_of: [{ account_id: acme }] }
      - { at: "2026-01-05T22:00:00Z", signal: app.payment.failed }
      - { at: "2026-01-06T06:10:00Z", expect: { sent: [], incident: account.card } }
      - { signal: app.changed, attributes: { card: Visa } }
      - after: 3h
        expect: { sent: [Notice 2], withdrawn: [Notice 1] }

  - test: a repeat that takes the place of a removed one keeps its waiting round
    customer: { account_id: acme }
    version: with_extra
    steps:
      - { signal: app.joined, customer: { email: ann@x.test }, member_of: [{ account_id: acme }] }
      - { at: "2026-01-06T02:00:00Z", signal: app.payment.failed }
      - { at: "2026-01-06T07:30:00Z", expect: { actions: [email, email], sent: [] } }
      - migrate: {}
      - after: 2h
        expect: { sent: [Notice 1, Extra], withdrawn: [] }
