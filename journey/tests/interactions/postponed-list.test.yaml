# A postponed message frees the rest of its list, keeps its place on its channel, and expires.
contact: { caps: [{ of: email, at_most: 1, within: 1d, postpone: true, max_delay: 50h }] }
tests:
  - test: other actions do not wait, and messages leave in order until their time is up
    customer: { email: ann@example.org }
    steps:
      - { signal: shop.offer, expect: { sent: [One, Receipt] } }
      - { after: 1h, signal: shop.more, expect: { sent: [Staff], withdrawn: [] } }
      - { after: 23h, expect: { sent: [Two], withdrawn: [] } }
      - { after: 1d, expect: { sent: [Three], withdrawn: [Four] } }
      - { after: 9d, expect: { sent: [] } }

  - test: an attempt that starts a little late still sends the message
    customer: { email: ann@example.org }
    steps:
      - signal: shop.offer
      - hold: checking
      - { after: 3001m, expect: { sent: [] } }
      - { resume: checked, expect: { sent: [Two], withdrawn: [] } }

  - test: a hold does not extend the limit
    customer: { email: ann@example.org }
    steps:
      - signal: shop.offer
      - hold: checking
      - { after: 3d, expect: { sent: [] } }
      - { resume: checked, expect: { sent: [], withdrawn: [Two] } }
