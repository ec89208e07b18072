  - test: an order gets one reminder
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - ${signal order id=1001 items=1 total=60.5 currency}
      - { after: ${days}d, expect: { sent: [${email.email}] } }
      - { after: ${later}d, expect: { sent: [] } }

  - test: each new order restarts the wait
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - ${signal order id=1001 items=1 total=60.5 currency}
      - after: 2d
        ${signal order id=1002 items=1 total=60.5 currency}
      - { after: ${almost}d, expect: { sent: [] } }
      - { after: 1d, expect: { sent: [${email.email}] } }

  - test: an order that is reported again does not restart it
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - ${signal order id=1001 items=1 total=60.5 currency}
      - after: 1d
        ${signal order id=1001 items=1 total=60.5 currency}
      - { after: ${almost}d, expect: { sent: [${email.email}] } }

#if cancellation
  - test: a cancelled order gets no reminder
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - ${signal order id=1001 items=1 total=60.5 currency}
      - after: 1h
        ${signal cancellation id=1001}
        expect: { outcome: cancelled }
      - { after: ${later}d, expect: { sent: [] } }
#end

#if subscribers_only
  - test: someone who has not subscribed gets nothing
    customer: { email: ada@example.com }
    steps:
      - ${signal order id=1001 items=1 total=60.5 currency}
      - { after: ${later}d, expect: { sent: [] } }
#end
