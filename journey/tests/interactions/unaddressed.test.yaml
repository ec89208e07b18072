# An email to a customer without an address is skipped. It is still sent if one arrives within an hour and in the same visit.
identity: { names: [crm_id, email, phone, visitor] }
tests:
  - test: an address that arrives a moment later sends the email once
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email], sent: [] } }
      - after: 1s
        signal: crm.updated
        attributes: { email: a@x.test }
        expect: { sent: [{ subject: Welcome Ann, to: a@x.test }] }
      - { after: 1s, signal: crm.updated, attributes: { email: b@x.test }, expect: { sent: [] } }
      - { retry: true, expect: { refused: no failed actions } }

  - test: so does one that arrives as an identifier
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - { after: 59m, signal: web.login, customer: { crm_id: c, email: a@x.test }, expect: { sent: [Welcome Ann] } }

  - test: after an hour, it stays skipped
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - { after: 61m, signal: crm.updated, attributes: { email: a@x.test }, expect: { sent: [] } }
      - { after: 1d, retry: true, expect: { refused: no failed actions, sent: [] } }

  - test: it is not sent by itself in a later stage
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - { after: 1m, signal: app.used }
      - { after: 1m, signal: crm.updated, attributes: { email: a@x.test }, expect: { sent: [] } }

  - test: a new visit sends only its own email
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - { after: 1m, signal: contact.reset, data: { name: Anna }, expect: { withdrawn: [email] } }
      - { after: 1m, signal: crm.updated, attributes: { email: a@x.test }, expect: { sent: [Welcome Anna] } }

  - test: it is not sent by the signal that exits
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - { after: 1m, signal: contact.deleted, attributes: { email: a@x.test }, expect: { status: exited, sent: [] } }

  - test: it is not sent during a hold
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - hold: checking
      - { after: 1m, signal: crm.updated, attributes: { email: a@x.test }, expect: { sent: [] } }
      - { after: 1m, resume: checked, expect: { sent: [Welcome Ann] } }

  - test: an imported address does not send it
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - after: 1m
        history:
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { email: a@x.test } }
        expect: { sent: [] }

  - test: a merge does not send a second welcome
    customer: { email: a@x.test }
    steps:
      - { signal: contact.created, data: { name: Ann }, customer: { visitor: v }, expect: { withdrawn: [email] } }
      - { after: 1m, signal: contact.created, data: { name: Ann }, expect: { sent: [Welcome Ann] } }
      - { after: 1m, link: { visitor: v }, expect: { sent: [] } }
      - { after: 1m, signal: crm.updated, attributes: { name: Ann }, expect: { sent: [] } }

  - test: an email of the end stage is sent when the address follows
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - { after: 1m, signal: contact.closed, expect: { withdrawn: [email], status: completed } }
      - { after: 1s, signal: crm.updated, attributes: { email: a@x.test }, expect: { sent: [Bye] } }

  - test: a survivor's email is not sent by the merge, but by the next change
    customer: { visitor: v }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - { after: 1m, signal: crm.updated, customer: { email: a@x.test }, attributes: { name: Ann } }
      - { after: 1m, link: { email: a@x.test }, expect: { sent: [] } }
      - { after: 1m, signal: crm.updated, attributes: { name: Anna }, expect: { sent: [Welcome Ann] } }

  - test: a visitor who logs in a moment later is welcomed
    customer: { visitor: v }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - { after: 1m, signal: web.login, customer: { email: a@x.test, visitor: v }, expect: { sent: [Welcome Ann] } }

  - test: an opt-out that comes with the address stops the email
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - { after: 1m, signal: crm.updated, attributes: { email: a@x.test, unsubscribed: true }, expect: { sent: [] } }

  - test: a hold that lasts more than an hour leaves it skipped
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - hold: checking
      - { after: 1m, signal: crm.updated, attributes: { email: a@x.test } }
      - { after: 2h, resume: checked, expect: { sent: [] } }

  - test: when neither run could send its welcome, a login sends one
    customer: { visitor: v }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - after: 1m
        signal: contact.created
        data: { name: Ann }
        customer: { crm_id: c }
        expect: { withdrawn: [email] }
      - after: 1m
        signal: web.login
        customer: { crm_id: c, email: a@x.test, visitor: v }
        expect: { sent: [Welcome Ann] }

  - test: a placeholder does not count as the address
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - { after: 1s, signal: crm.updated, attributes: { email: n/a }, expect: { sent: [] } }
      - { after: 1s, signal: crm.updated, attributes: { email: a@x.test }, expect: { sent: [a@x.test] } }

  - test: nor does a blank
    customer: { crm_id: c }
    steps:
      - { signal: contact.created, data: { name: Ann }, expect: { withdrawn: [email] } }
      - { after: 1s, signal: crm.updated, attributes: { email: "" }, expect: { sent: [] } }
      - { after: 1s, signal: crm.updated, attributes: { email: a@x.test }, expect: { sent: [a@x.test] } }
