contact: { caps: [{ of: email, at_most: 1, within: 7d, postpone: true }] }
tests:
  - test: by default, a message is postponed only if the cap clears within three days
    customer: { email: ann@example.org }
    steps:
      - { signal: shop.offer, expect: { sent: [Offer] } }
      - { after: 95h, signal: shop.offer, expect: { withdrawn: [Offer] } }
      - { after: 1h, signal: shop.offer, expect: { sent: [], withdrawn: [] } }
      - { after: 3d, expect: { sent: [Offer] } }
