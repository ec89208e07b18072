# `otherwise` is taken when no condition is true and none is about to be decided.
versions:
  stuck: |
    journey: route
    entry: [{ on: web.signup }]
    stages:
      - { stage: language, transitions: [{ to: matched, when: customer.language == "de" }] }
      - { stage: matched, end: converted }
tests:
  - test: a true condition wins, wherever otherwise is listed
    customer: { email: a@x.test }
    steps:
      - { signal: web.signup, attributes: { language: de }, expect: { stage: matched } }

  - test: it is taken when every condition is false
    customer: { email: a@x.test }
    steps:
      - { signal: web.signup, attributes: { language: fr, country: FR }, expect: { stage: fallback } }

  - test: it is taken when the values are missing
    customer: { email: a@x.test }
    steps:
      - { signal: web.signup, expect: { stage: fallback } }

  - test: it waits for a pending result
    customer: { email: a@x.test }
    steps:
      - { signal: loan.asked, expect: { stage: scoring } }
      - { after: 1d, result: { action: score, is: done, gives: 700 }, expect: { stage: matched } }

  - test: it is taken when the result does not fit
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { result: { action: score, is: done, gives: 500 }, expect: { stage: fallback } }

  - test: it is taken when the action fails
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - { result: { action: score, is: failed }, expect: { stage: fallback } }

  - test: it waits for a scheduled date
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, attributes: { visit: "2026-01-08T09:00:00Z" }, expect: { stage: dated } }
      - { after: 3d, expect: { stage: matched } }

  - test: it is taken when the date is missing
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, expect: { stage: fallback } }

  - test: it is taken when the date has passed and is skipped
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, attributes: { visit: "2025-01-08T09:00:00Z" }, expect: { stage: fallback } }

  - test: it is taken when the date moves into the past
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, attributes: { visit: "2026-01-08T09:00:00Z" } }
      - { after: 1h, signal: crm.updated, attributes: { visit: "2025-01-08T09:00:00Z" }, expect: { stage: fallback } }

  - test: a date that comes due during a hold still wins
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, attributes: { visit: "2026-01-08T09:00:00Z" } }
      - hold: checking
      - { after: 4d, signal: crm.updated, attributes: { name: Ann } }
      - { after: 1d, resume: checked, expect: { stage: matched } }

  - test: a migration that adds it frees the customers who were stuck
    version: stuck
    customer: { email: a@x.test }
    steps:
      - { signal: web.signup, expect: { stage: language } }
      - { after: 9d, migrate: {}, expect: { stage: fallback } }

  - test: a result that arrives during a hold decides on resume
    customer: { email: a@x.test }
    steps:
      - signal: loan.asked
      - hold: checking
      - { result: { action: score, is: done, gives: 700 }, expect: { stage: scoring } }
      - { resume: checked, expect: { stage: matched } }

  - test: it is taken when the date is cleared
    customer: { email: a@x.test }
    steps:
      - { signal: visit.booked, attributes: { visit: "2026-01-08T09:00:00Z" } }
      - { after: 1h, signal: crm.updated, attributes: { visit: null } }
      - { after: 4d, expect: { stage: fallback } }
