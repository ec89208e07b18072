  - test: a lapsed customer gets two emails
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - ${signal order id=1001}
      - { after: ${days}d, expect: { sent: [] } }
      - { after: 1d, expect: { sent: [${email.first}] } }
      - { after: 7d, expect: { sent: [${email.second}] } }
      - { after: 60d, expect: { sent: [] } }

  - test: a new order stops the emails, and counts towards the goal
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - ${signal order id=1001}
      - { after: ${later}d, expect: { sent: [${email.first}] } }
#if goal.amount
      - after: 1h
        ${signal goal total=60.5 currency id=1002}
        expect: { goal: in_time, revenue: 60.5 }
#else
      - after: 1h
        ${signal goal id=1002}
        expect: { goal: in_time }
#end
      - { after: 14d, expect: { sent: [], outcome: converted } }

  - test: imported orders start nothing
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - history:
          - ${signal order id=1001}
            time: "2020-01-06T09:30:00Z"
        expect: { audiences: [${audience}] }
      - { after: 30d, expect: { sent: [] } }

  - test: someone who has not subscribed gets nothing
    customer: { email: ada@example.com }
    steps:
      - ${signal order id=1001}
      - { after: ${later}d, expect: { sent: [] } }
