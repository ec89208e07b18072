identity: { names: [crm_id, email, phone, visitor] }
versions:
  no_goal: |
    journey: offer
    entry: [{ on: web.visited }]
    stages:
      - { stage: browsing, transitions: [{ to: choose, on: web.joined }] }
      - stage: choose
        split:
          name: offer
          groups: [{ group: control, share: 50, to: waiting }, { group: discount, share: 50, to: offered }]
      - { stage: offered, transitions: [{ to: paid, on: order.paid }] }
      - { stage: waiting, transitions: [{ to: paid, on: order.paid }] }
      - { stage: paid, end: converted }
tests:
  - test: the run that passed the split survives an older visit and reaches the goal
    groups: { offer: discount }
    customer: { email: a@x.test }
    steps:
      - { signal: web.visited, customer: { visitor: v } }
      - { after: 1h, signal: web.visited }
      - { signal: web.joined, expect: { sent: [Discount] } }
      - { after: 1h, link: { visitor: v }, expect: { stage: offered, sent: [] } }
      - { after: 1d, signal: order.paid, expect: { stage: paid, goal: in_time } }

  - test: two runs in one group get no further offer
    groups: { offer: discount }
    customer: { email: a@x.test }
    steps:
      - signal: web.visited
      - signal: web.joined
      - { after: 1h, signal: web.visited, customer: { email: b@x.test } }
      - { signal: web.joined, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: a@x.test }, customer: { email: b@x.test }, expect: { stage: offered, sent: [] } }
      - { after: 1d, signal: order.paid, expect: { goal: in_time } }

  - test: the run's own goal still counts from its entry
    groups: { offer: control }
    customer: { email: a@x.test }
    steps:
      - signal: web.visited
      - { after: 8d, signal: web.joined, expect: { stage: waiting } }
      - { after: 1h, signal: order.paid, expect: { goal: late } }

  - test: a goal that a migration adds can be reached
    version: no_goal
    groups: { offer: control }
    customer: { email: a@x.test }
    steps:
      - signal: web.visited
      - signal: web.joined
      - { after: 1d, migrate: {}, expect: { stage: waiting, sent: [] } }
      - { after: 1d, signal: order.paid, expect: { goal: in_time } }

  - test: the window counts from the split, not from the entry
    groups: { offer: control }
    customer: { email: a@x.test }
    steps:
      - signal: web.visited
      - { after: 8d, signal: web.joined }
      - { after: 6d, signal: order.paid, expect: { credited: [offer/control] } }

  - test: a purchase after the window is not credited
    groups: { offer: control }
    customer: { email: a@x.test }
    steps:
      - signal: web.visited
      - signal: web.joined
      - { after: 8d, signal: order.paid, expect: { credited: [] } }

  - test: one purchase is credited to the assignments of both merged runs
    groups: { offer: discount }
    customer: { email: a@x.test }
    steps:
      - signal: web.visited
      - signal: web.joined
      - { after: 1h, signal: web.visited, customer: { email: b@x.test } }
      - { signal: web.joined, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { credited: [] } }
      - { after: 1d, signal: order.paid, expect: { credited: [offer/discount, offer/discount] } }

  - test: a merge credits a purchase that the other record made after the split
    groups: { offer: discount }
    customer: { email: a@x.test }
    steps:
      - signal: web.visited
      - signal: web.joined
      - { after: 1h, signal: web.visited, customer: { visitor: v } }
      - { after: 1h, signal: order.paid, customer: { visitor: v }, expect: { credited: [] } }
      - { after: 9d, link: { visitor: v }, expect: { credited: [offer/discount] } }

  - test: without a goal, a conversion counts
    version: no_goal
    groups: { offer: control }
    customer: { email: a@x.test }
    steps:
      - signal: web.visited
      - signal: web.joined
      - after: 1d
        migrate:
        expect: { stage: waiting }
      - { after: 30d, signal: order.paid, expect: { credited: [offer/control] } }
