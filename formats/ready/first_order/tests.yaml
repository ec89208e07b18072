  - test: only the first order is thanked
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - ${signal order id=1001 total=60.5 currency}
        expect: { sent: [${email.thanks}] }
      - after: 1d
        ${signal order id=1002 total=60.5 currency}
        expect: { sent: [] }

  - test: an order that is reported twice is thanked once
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - ${signal order id=1001 total=60.5 currency}
        expect: { sent: [${email.thanks}] }
      - after: 1h
        ${signal order id=1001 total=60.5 currency}
        expect: { sent: [] }

#if goal.amount
  - test: a customer with an imported order is not thanked
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - history:
          - ${signal order id=1001 total=60.5 currency}
            time: "2020-01-06T09:30:00Z"
      - ${signal order id=1002 total=60.5 currency}
        expect: { sent: [] }
#end

#if subscribers_only
  - test: someone who has not subscribed gets nothing
    customer: { email: ada@example.com }
    steps:
      - ${signal order id=1001 total=60.5 currency}
        expect: { sent: [] }
#end
