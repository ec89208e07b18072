  - test: a subscriber gets one email a year
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed, attributes: { ${attribute}: "1990-05-17" } }
      - { at: "2026-05-16T00:00:00Z", expect: { sent: [] } }
      - { at: "2026-05-19T00:00:00Z", expect: { sent: [${email.email}] } }
      - { at: "2027-05-16T00:00:00Z", expect: { sent: [] } }
      - { at: "2027-05-19T00:00:00Z", expect: { sent: [${email.email}] } }

#if customer_zone
  - test: it arrives at 09:00 in the customer’s time zone
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed, attributes: { ${attribute}: "1990-05-17", time_zone: Asia/Tokyo } }
      - { at: "2026-05-16T23:59:00Z", expect: { sent: [] } }
      - { at: "2026-05-17T00:01:00Z", expect: { sent: [${email.email}] } }
#end

  - test: 29 February is celebrated in other years too
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed, attributes: { ${attribute}: "1992-02-29" } }
      - { at: "2026-02-27T00:00:00Z", expect: { sent: [] } }
      - { at: "2026-03-02T00:00:00Z", expect: { sent: [${email.email}] } }

  - test: someone who has not subscribed gets nothing
    customer: { email: ada@example.com }
    steps:
      - { signal: console.attribute.edited, attributes: { ${attribute}: "1990-05-17" } }
      - { after: 365d, expect: { sent: [] } }
