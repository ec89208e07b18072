  - test: a reader who ignores the question is unsubscribed
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - { signal: email.sent, data: { journey: broadcast.news, tracked: true } }
      - { after: 20d, signal: email.sent, data: { journey: broadcast.news, tracked: true } }
      - { after: ${rest}d, expect: { sent: [${email.question}] } }
      - { signal: email.sent, data: { journey: ${journey}, tracked: true, clickable: true } }
      - { after: 14d, expect: { stage: retired, actions: [signal] } }

  - test: a click keeps a reader subscribed
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - { signal: email.sent, data: { journey: broadcast.news, tracked: true } }
      - { after: 20d, signal: email.sent, data: { journey: broadcast.news, tracked: true } }
      - { after: ${rest}d, expect: { sent: [${email.question}] } }
      - { signal: email.sent, data: { journey: ${journey}, tracked: true, clickable: true } }
      - { after: 13d, signal: email.clicked, data: { journey: broadcast.news }, expect: { outcome: converted } }
      - { after: 10d, expect: { actions: [] } }

#if goal.amount
  - test: so does an order
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - { signal: email.sent, data: { journey: broadcast.news, tracked: true } }
      - { after: 20d, signal: email.sent, data: { journey: broadcast.news, tracked: true } }
      - { after: ${rest}d, expect: { sent: [${email.question}] } }
      - { signal: email.sent, data: { journey: ${journey}, tracked: true, clickable: true } }
      - after: 13d
        ${signal goal total=60.5 currency}
      - { after: 10d, expect: { actions: [], outcome: neutral } }
#end

  - test: a reader whose question was not tracked stays subscribed
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - { signal: email.sent, data: { journey: broadcast.news, tracked: true } }
      - { after: 20d, signal: email.sent, data: { journey: broadcast.news, tracked: true } }
      - { after: ${rest}d, expect: { sent: [${email.question}] } }
      - { signal: email.sent, data: { journey: ${journey}, tracked: false, clickable: false } }
      - { after: 30d, expect: { stage: kept, actions: [] } }

  - test: someone who has had no tracked email is not asked
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - { signal: email.sent, data: { journey: broadcast.news, tracked: false } }
      - { after: 20d, signal: email.sent, data: { journey: broadcast.news, tracked: false } }
      - { after: ${later}d, expect: { sent: [], audiences: [] } }
