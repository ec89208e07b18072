# Only the newest action with an `await` name decides.
identity: { names: [crm_id, email, phone, visitor] }
versions:
  yes_no: |
    journey: check
    entry: [{ on: doc.sent }]
    stages:
      - stage: review
        enter: [{ task: { to: desk, title: Check, outcomes: [ok, bad], await: check } }]
        transitions:
          - { to: approved, when: action.check.result == "ok" }
          - { to: refused, when: action.check.result == "bad" }
          - { to: review, on: doc.replaced }
      - { stage: approved, end: converted }
      - { stage: refused, end: lost }
tests:
  - test: the task of an earlier visit decides nothing
    customer: { email: a@x.test }
    steps:
      - signal: doc.sent
      - signal: doc.replaced
      - result: { action: check, nth: 1, is: done, gives: approved }
        expect: { stage: checking, facts: { action.check.status: pending } }
      - { result: { action: check, is: done, gives: refused }, expect: { stage: refused } }

  - test: nor does the task of an earlier stage
    customer: { email: a@x.test }
    steps:
      - signal: doc.sent
      - signal: doc.escalated
      - { result: { action: check, nth: 1, is: done, gives: approved }, expect: { stage: second } }
      - { result: { action: check, is: done, gives: approved }, expect: { stage: approved } }

  - test: an older task stays outdated after the newest has been completed
    customer: { email: a@x.test }
    steps:
      - signal: doc.sent
      - signal: doc.escalated
      - result: { action: check, nth: 2, is: done, gives: unsure }
      - result: { action: check, is: done, gives: approved }
        expect: { stage: second, facts: { action.check.result: unsure } }

  - test: cancelling an outdated task changes nothing
    customer: { email: a@x.test }
    steps:
      - signal: doc.sent
      - signal: doc.replaced
      - result: { action: check, nth: 1, is: skipped }
        expect: { stage: checking, facts: { action.check.status: pending } }

  - test: only the newest call's failure raises action.failed
    customer: { email: a@x.test }
    steps:
      - signal: doc.sent
      - signal: score.asked
      - signal: score.asked
      - result: { action: score, nth: 1, is: failed }
        expect: { actions: [], facts: { action.score.status: pending } }
      - { result: { action: score, is: failed }, expect: { actions: [log], facts: { action.score.status: failed } } }

  - test: retrying an outdated call neither resets the status nor decides
    customer: { email: a@x.test }
    steps:
      - signal: doc.sent
      - signal: score.asked
      - result: { action: score, is: failed }
      - signal: score.asked
      - result: { action: score, is: skipped }
      - { retry: true, expect: { facts: { action.score.status: skipped } } }
      - { result: { action: score, is: done }, expect: { stage: scoring, facts: { action.score.status: skipped } } }

  - test: retrying the newest call does both
    customer: { email: a@x.test }
    steps:
      - signal: doc.sent
      - signal: score.asked
      - result: { action: score, is: failed }
      - { retry: true, expect: { facts: { action.score.status: pending } } }
      - { result: { action: score, is: done }, expect: { stage: approved } }

  - test: an open task takes the outcomes of the new version
    version: yes_no
    customer: { email: a@x.test }
    steps:
      - signal: doc.sent
      - { after: 1h, migrate: { stages: { review: checking } }, expect: { actions: [] } }
      - { result: { action: check, is: done, gives: ok }, expect: { refused: not an outcome } }
      - { result: { action: check, is: done, gives: approved }, expect: { stage: approved } }

  - test: a task stays outdated through a merge and a migration
    version: yes_no
    customer: { email: a@x.test }
    steps:
      - signal: doc.sent
      - signal: doc.replaced
      - { after: 1h, signal: doc.sent, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: a@x.test }, customer: { email: b@x.test } }
      - { after: 1h, migrate: { stages: { review: checking } } }
      - { result: { action: check, nth: 1, is: done, gives: approved }, expect: { stage: checking } }
      - { result: { action: check, is: done, gives: refused }, expect: { stage: refused } }

  - test: an outdated result during a hold decides nothing on resume
    customer: { email: a@x.test }
    steps:
      - signal: doc.sent
      - signal: doc.replaced
      - hold: checking
      - result: { action: check, nth: 1, is: done, gives: approved }
      - { resume: checked, expect: { stage: checking } }

  - test: a result during a hold does not decide for a document that was replaced before it
    customer: { email: a@x.test }
    steps:
      - signal: doc.sent
      - hold: checking
      - signal: doc.replaced
      - { after: 1h, result: { action: check, is: done, gives: approved } }
      - { after: 1h, resume: checked, expect: { stage: checking } }
