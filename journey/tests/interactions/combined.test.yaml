# Several features at once.
identity: { names: [crm_id, email, phone, visitor] }
contact: { quiet: [{ of: email, from: "21:00", to: "08:00", zone: UTC }] }
versions:
  old: |
    journey: shop
    entry: [{ on: cart.filled }]
    stages:
      - stage: waiting
        repeat: [{ every: 12h, at_most: 2, do: [{ email: { to: "{{ customer.email }}", subject: "Old nudge {{ round }}", text: Hi } }] }]
        transitions: [{ to: done, on: order.paid }, { on: code.asked, do: [{ email: { to: "{{ customer.email }}", subject: Old code, text: Hi } }] }]
      - { stage: done, end: converted }
tests:
  - test: the other run's required message is sent, and its ordinary one withdrawn
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - override: paid
      - { after: 1h, signal: cart.filled, customer: { email: b@x.test } }
      - { signal: order.paid, customer: { email: b@x.test }, expect: { sent: [] } }
      - { after: 1h, merge: { email: b@x.test }, expect: { sent: [Receipt], withdrawn: [Offer] } }

  - test: if the other run's message is withdrawn, the survivor can still send its own
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1h, signal: cart.filled, customer: { email: b@x.test } }
      - { signal: call.made, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { withdrawn: [Thanks] } }
      - signal: call.made
      - { after: 9h, expect: { sent: [Thanks] } }

  - test: a reminder that waits on both records is sent once
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - { signal: cart.filled, data: { starts: "2026-01-06T12:00:00Z" } }
      - { after: 1m, signal: cart.filled, data: { starts: "2026-01-06T12:00:00Z" }, customer: { email: b@x.test } }
      - { after: 3h, merge: { email: a@x.test }, customer: { email: b@x.test } }
      - { at: 2026-01-06T09:00:00Z, expect: { sent: [Soon] } }

  - test: a purchase that waits for the other run's hold counts on resume
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1h, signal: cart.filled, customer: { email: b@x.test } }
      - { hold: checking, customer: { email: b@x.test } }
      - { signal: cart.emptied, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 2d, resume: checked, expect: { status: exited, sent: [] } }

  - test: a held run is ended by the other record's ending
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - hold: checking
      - { after: 1h, signal: cart.filled, customer: { email: b@x.test } }
      - { signal: cart.emptied, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 2d, expect: { sent: [] } }

  - test: an attribute that the merge brings moves only the survivor
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1h, signal: cart.filled, customer: { email: b@x.test } }
      - { signal: crm.updated, attributes: { vip: true }, customer: { email: c@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { merge: { email: c@x.test }, expect: { stage: vip, sent: [Vip] } }

  - test: an attribute that the merge brings does not move a run that the merge ends
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1h, signal: cart.filled, customer: { email: b@x.test } }
      - { signal: cart.emptied, attributes: { vip: true }, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { sent: [] } }

  - test: a merge is a live input for imported values
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - after: 1h
        history:
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { vip: true } }
        expect: { stage: open }
      - { link: { visitor: v }, expect: { stage: vip, sent: [Vip] } }

  - test: a waiting message follows an edit through a migration and a merge
    start: 2026-01-05T22:00:00Z
    version: old
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - signal: code.asked
      - { after: 1h, migrate: { stages: { waiting: open } } }
      - { after: 1h, signal: crm.updated, attributes: { email: new@x.test } }
      - { after: 1h, link: { crm_id: c } }
      - { at: 2026-01-06T09:00:00Z, expect: { sent: [{ subject: Old code, to: new@x.test }] } }

  - test: a round of the new version replaces a waiting round of the old
    start: 2026-01-05T09:30:00Z
    version: old
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 13h, migrate: { stages: { waiting: open } }, expect: { sent: [], withdrawn: [] } }
      - hold: checking
      - { after: 12h, resume: checked, expect: { sent: [Nudge 2], withdrawn: [Old nudge 1] } }

  - test: a waiting round of the old version is withdrawn by an exit
    version: old
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 13h, migrate: { stages: { waiting: open } } }
      - { after: 1h, signal: cart.emptied }
      - { after: 1d, expect: { sent: [] } }

  - test: an ending on the old version ends a run that was migrated
    version: old
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1h, signal: cart.filled, customer: { email: b@x.test } }
      - { signal: order.paid, customer: { email: b@x.test } }
      - { after: 1h, migrate: { stages: { waiting: open } } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 3d, expect: { sent: [] } }

  - test: a reminder that waits on the other record is sent once by the survivor
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1m, signal: cart.filled, data: { starts: "2026-01-06T12:00:00Z" }, customer: { email: b@x.test } }
      - { after: 3h, merge: { email: b@x.test } }
      - { at: 2026-01-06T09:00:00Z, expect: { sent: [Soon] } }

  - test: a purchase that waited for the hold of an ended run counts for the new cart
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - hold: checking
      - { after: 1h, signal: cart.filled, customer: { email: b@x.test } }
      - { signal: cart.emptied, customer: { email: b@x.test } }
      - { after: 1h, signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1h, signal: order.paid }
      - { after: 1h, merge: { email: b@x.test } }
      - { resume: checked, expect: { stage: paid } }
