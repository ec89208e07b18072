# An action that lacks a value is kept. It runs by itself if the value arrives within an hour and in the same visit.
identity: { names: [crm_id, inbox, phone, visitor] }
versions:
  corrected: |
    journey: welcome
    entry: [{ on: contact.created }]
    stages:
      - stage: new
        enter: [{ email: { to: "{{ customer.inbox }}", subject: Welcome, text: Hi } }]
        transitions: [{ to: done, on: contact.closed }]
      - { stage: done, end: done }
  typo: |
    journey: welcome
    entry: [{ on: contact.created }]
    stages:
      - stage: new
        enter: [{ email: { to: "{{ customer.inbx }}", subject: Welcome, text: Hi } }]
        transitions: [{ to: done, on: contact.closed }]
      - { stage: done, end: done }
tests:
  - test: an address that arrives a moment later sends the email once
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox, sent: [] } }
      - after: 1s
        signal: crm.updated
        attributes: { inbox: a@x.test }
        expect: { sent: [{ subject: Welcome Ann, to: a@x.test }] }
      - { after: 1s, signal: crm.updated, attributes: { inbox: b@x.test }, expect: { sent: [] } }
      - { retry: true, expect: { refused: no failed actions } }

  - test: so does one that arrives as an identifier
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - { after: 59m, signal: web.login, customer: { crm_id: c, inbox: a@x.test }, expect: { sent: [Welcome Ann] } }

  - test: after an hour, only a retry by hand sends it
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - { after: 61m, signal: crm.updated, attributes: { inbox: a@x.test }, expect: { sent: [] } }
      - { after: 1d, retry: true, expect: { sent: [Welcome Ann] } }

  - test: a retry is refused while the value is missing
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - { retry: true, expect: { refused: still cannot be rendered, sent: [] } }

  - test: it is not sent by itself in a later stage
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - { after: 1m, signal: app.used }
      - { after: 1m, signal: crm.updated, attributes: { inbox: a@x.test }, expect: { sent: [] } }

  - test: a new visit sends only its own email
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - { after: 1m, signal: contact.reset, data: { name: Anna }, expect: { incident: customer.inbox } }
      - { after: 1m, signal: crm.updated, attributes: { inbox: a@x.test }, expect: { sent: [Welcome Anna] } }

  - test: it is not sent by the signal that exits
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - { after: 1m, signal: contact.deleted, attributes: { inbox: a@x.test }, expect: { status: exited, sent: [] } }

  - test: it is not sent during a hold
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - hold: checking
      - { after: 1m, signal: crm.updated, attributes: { inbox: a@x.test }, expect: { sent: [] } }
      - { after: 1m, resume: checked, expect: { sent: [Welcome Ann] } }

  - test: an imported address does not send it
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - after: 1m
        history:
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { inbox: a@x.test } }
        expect: { sent: [] }

  - test: a merge does not send a second welcome
    customer: { inbox: a@x.test }
    steps:
      - { signal: contact.created, data: { name: Ann }, customer: { visitor: v }, expect: { incident: customer.inbox } }
      - { after: 1m, signal: contact.created, data: { name: Ann }, expect: { sent: [Welcome Ann] } }
      - { after: 1m, link: { visitor: v }, expect: { sent: [] } }
      - { after: 1m, signal: crm.updated, attributes: { name: Ann }, expect: { sent: [] } }

  - test: an email of the end stage is sent when the address follows
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - { after: 1m, signal: contact.closed, expect: { incident: customer.inbox, status: completed } }
      - { after: 1s, signal: crm.updated, attributes: { inbox: a@x.test }, expect: { sent: [Bye] } }

  - test: after a migration, a retry renders the corrected action
    version: typo
    customer: { inbox: a@x.test }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbx } }
      - { after: 2h, migrate: { to: corrected }, expect: { sent: [] } }
      - { retry: true, expect: { sent: [{ subject: Welcome, to: a@x.test }] } }

  - test: a survivor's unrendered email is not sent by the merge, but can be retried
    customer: { visitor: v }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - { after: 1m, signal: crm.updated, customer: { inbox: a@x.test }, attributes: { name: Ann } }
      - { after: 1m, link: { inbox: a@x.test }, expect: { sent: [] } }
      - { retry: true, expect: { sent: [Welcome Ann] } }

  - test: a visitor who logs in a moment later is welcomed
    customer: { visitor: v }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - { after: 1m, signal: web.login, customer: { inbox: a@x.test, visitor: v }, expect: { sent: [Welcome Ann] } }

  - test: a retry after an exit sends nothing
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - { after: 1m, signal: contact.deleted, attributes: { inbox: a@x.test } }
      - { retry: true, expect: { sent: [] } }

  - test: an opt-out that comes with the address stops the email
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - { after: 1m, signal: crm.updated, attributes: { inbox: a@x.test, unsubscribed: true }, expect: { sent: [] } }

  - test: a hold that lasts more than an hour leaves the retry to a person
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - hold: checking
      - { after: 1m, signal: crm.updated, attributes: { inbox: a@x.test } }
      - { after: 2h, resume: checked, expect: { sent: [] } }

  - test: when neither run could send its welcome, a login sends one
    customer: { visitor: v }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - after: 1m
        signal: contact.created
        data: { name: Ann }
        customer: { crm_id: c }
        expect: { incident: customer.inbox }
      - after: 1m
        signal: web.login
        customer: { crm_id: c, inbox: a@x.test, visitor: v }
        expect: { sent: [Welcome Ann] }

  - test: a placeholder does not count as the address
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - { after: 1s, signal: crm.updated, attributes: { inbox: n/a }, expect: { sent: [] } }
      - { after: 1s, signal: crm.updated, attributes: { inbox: a@x.test }, expect: { sent: [a@x.test] } }

  - test: nor does a blank
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { incident: customer.inbox } }
      - { after: 1s, signal: crm.updated, attributes: { inbox: "" }, expect: { sent: [] } }
      - { after: 1s, signal: crm.updated, attributes: { inbox: a@x.test }, expect: { sent: [a@x.test] } }
