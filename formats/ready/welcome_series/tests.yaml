  - test: a new subscriber gets the whole series, and only once
    customer: { email: ada@example.com }
    steps:
#if shopify
      - { signal: email.subscribed }
      - { after: 5m, expect: { sent: [${email.hello}] } }
#else
      - { signal: email.subscribed, expect: { sent: [${email.hello}] } }
#end
#if website
      - { after: 3d, expect: { sent: [${email.explore}] } }
      - { after: 4d, expect: { sent: [${email.ask}] } }
#else
      - { after: 7d, expect: { sent: [${email.ask}] } }
#end
      - { after: 1d, signal: email.unsubscribed }
      - { after: 1d, signal: email.subscribed, expect: { sent: [] } }
      - { after: 14d, expect: { sent: [] } }

  - test: someone who unsubscribes gets nothing more
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - { after: 1h, signal: email.unsubscribed }
      - { after: 14d, expect: { sent: [] } }

#if shopify
  - test: the welcome waits while the subscription is not in effect
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - { after: 1m, signal: email.unsubscribed }
      - { after: 2d, expect: { sent: [] } }
      - { signal: email.subscribed, expect: { sent: [${email.hello}] } }
#end

  - test: someone who subscribed long ago is not welcomed
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed, time: -365d, expect: { sent: [] } }
      - { after: 14d, expect: { sent: [] } }

#if goal
  - test: a purchase counts towards the goal
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
#if goal.amount
      - after: 1h
        ${signal goal total=60.5 currency}
        expect: { goal: in_time, revenue: 60.5 }
#else
      - after: 1h
        ${signal goal}
        expect: { goal: in_time }
#end
#end
