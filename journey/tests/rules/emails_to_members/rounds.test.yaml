contact:
  quiet: [{ of: email, from: "21:00", to: "08:00" }]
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
