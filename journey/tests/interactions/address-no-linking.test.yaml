# The newest address wins in a workspace that links no identifiers, too.
tests:
  - test: a newer identifier replaces the first
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: old@x.test } }
      - { after: 1h, signal: crm.updated, customer: { crm_id: c, email: new@x.test } }
      - { after: 1h, signal: news.due, expect: { sent: [new@x.test] } }

  - test: an identifier that arrives late does not
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: new@x.test } }
      - after: 1h
        signal: news.due
        time: 2026-01-01T00:00:00Z
        customer: { crm_id: c, email: old@x.test }
        expect: { sent: [new@x.test] }

  - test: repeating an identifier does not undo an edit
    customer: { crm_id: c, email: old@x.test }
    steps:
      - signal: news.joined
      - { after: 1h, signal: crm.updated, attributes: { email: new@x.test } }
      - { after: 1h, signal: news.due, expect: { sent: [new@x.test] } }

  - test: a placeholder does not win
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: ann@x.test } }
      - { after: 1h, signal: news.due, customer: { crm_id: c, email: n/a }, expect: { sent: [ann@x.test] } }
      - { after: 1h, signal: news.due, attributes: { email: n/a }, expect: { sent: [ann@x.test] } }
