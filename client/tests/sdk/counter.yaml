# For the tests of the Python and TypeScript SDKs. Every signal ends up in the customer's timeline.
journey: counter
entry: [{ on: counter.step }]
variables:
  n: { type: any, from: signal.data.n }
  paid_at: { type: any, from: signal.data.paid_at }
stages:
  - { stage: counting, transitions: [{ to: done, on: counter.ended }] }
  - { stage: done, end: finished }
