journey: party
entry:
  - { on: guest.invited, stage: invited }
  - { on: guest.reminded, stage: eager }
  - { on: shop.joined, stage: christmas }
stages:
  - stage: invited
    transitions:
      - { at: customer.party, if_past: skip, do: [{ email: { to: "{{ customer.email }}", subject: Today, text: Hi } }] }
      - { to: done, on: guest.left }
  - stage: eager
    transitions: [{ to: done, at: customer.party }]
  - stage: christmas
    transitions:
      - { to: greeted, at: 2026-12-24T09:00, if_past: skip }
      - { to: done, on: guest.left }
  - { stage: greeted, end: done, enter: [{ email: { to: "{{ customer.email }}", subject: Merry Christmas, text: Hi } }] }
  - { stage: done, end: done }
