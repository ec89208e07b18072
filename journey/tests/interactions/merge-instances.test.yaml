# A merge decides each instance separately.
identity: { names: [crm_id, email, phone, visitor] }
tests:
  - test: different instances all continue
    customer: { email: a@x.test }
    steps:
      - { signal: order.placed, data: { order: o1 } }
      - { after: 1h, signal: order.placed, data: { order: o2 }, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 2d, expect: { sent: [Late o1, Late o2] } }

  - test: an ending ends only its own instance
    customer: { email: a@x.test }
    steps:
      - { signal: order.placed, data: { order: o1 } }
      - { after: 1m, signal: order.placed, data: { order: o2 } }
      - { after: 1m, signal: order.placed, data: { order: o1 }, customer: { email: b@x.test } }
      - { after: 1m, signal: order.collected, data: { order: o1 }, customer: { email: b@x.test } }
      - { after: 1m, merge: { email: b@x.test } }
      - { after: 2d, expect: { sent: [Late o2] } }

  - test: each instance keeps its further run, from whichever record
    customer: { email: a@x.test }
    steps:
      - { signal: order.placed, data: { order: o1 } }
      - { signal: order.placed, data: { order: o2 } }
      - { after: 1m, signal: order.placed, data: { order: o1 }, customer: { email: b@x.test } }
      - { signal: order.placed, data: { order: o2 }, customer: { email: b@x.test } }
      - { after: 1m, signal: order.packed, data: { order: o1 } }
      - { signal: order.packed, data: { order: o2 }, customer: { email: b@x.test } }
      - { after: 1m, merge: { email: b@x.test }, expect: { instance: o1, stage: packed } }
      - { after: 2d, expect: { instance: o2, stage: packed, sent: [] } }
      - { signal: order.collected, data: { order: o2 }, expect: { receipt: moved, stage: done } }
