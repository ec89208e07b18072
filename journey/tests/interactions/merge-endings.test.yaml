# An ending on one record ends the other's runs that had started by then.
identity: { names: [crm_id, email, phone, visitor] }
tests:
  - test: a purchase ends the cart that was open on the other record, without its leave actions
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1m, signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1m, signal: order.paid, customer: { email: b@x.test } }
      - { after: 2h, merge: { email: b@x.test }, expect: { actions: [] } }
      - { after: 5d, expect: { sent: [] } }

  - test: the same when the buyer's key survives
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1m, signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1m, signal: order.paid, customer: { email: b@x.test } }
      - { after: 2h, merge: { email: a@x.test }, customer: { email: b@x.test }, expect: { actions: [] } }
      - { after: 5d, expect: { sent: [] } }

  - test: a login does the same as a manual merge
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1m, signal: cart.filled, customer: { visitor: v } }
      - { after: 1m, signal: order.paid, customer: { visitor: v } }
      - { after: 2h, signal: web.login, customer: { email: a@x.test, visitor: v } }
      - { after: 5d, expect: { sent: [] } }

  - test: a cart that was opened during the other run ends too
    customer: { email: a@x.test }
    steps:
      - { signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1m, signal: cart.filled }
      - { after: 1m, signal: cart.emptied, customer: { email: b@x.test } }
      - { after: 1m, merge: { email: b@x.test } }
      - { after: 5d, expect: { sent: [] } }

  - test: a manual stop is an ending
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1m, signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1m, stop: complained, customer: { email: b@x.test } }
      - { after: 1m, merge: { email: b@x.test } }
      - { after: 5d, expect: { sent: [] } }

  - test: a conversion by a timer is an ending
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1m, signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1m, signal: gift.chosen, customer: { email: b@x.test } }
      - { after: 2h, merge: { email: b@x.test } }
      - { after: 5d, expect: { sent: [] } }

  - test: a run that lapsed ends nothing
    customer: { email: a@x.test }
    steps:
      - { signal: cart.filled, customer: { email: b@x.test } }
      - { after: 60h, signal: cart.filled }
      - { after: 13h, merge: { email: b@x.test }, expect: { stage: open, status: active } }
      - { after: 11h, expect: { sent: [{ subject: Reminder, to: a@x.test }] } }

  - test: a repeat buyer's new cart continues
    customer: { email: a@x.test }
    steps:
      - { signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1m, signal: order.paid, customer: { email: b@x.test } }
      - { after: 2d, signal: cart.filled }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: open, status: active } }
      - { after: 23h, expect: { sent: [Reminder] } }

  - test: the same when the earlier buyer's key survives
    customer: { email: a@x.test }
    steps:
      - { signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1m, signal: order.paid, customer: { email: b@x.test } }
      - { after: 2d, signal: cart.filled }
      - after: 1h
        merge: { email: a@x.test }
        customer: { email: b@x.test }
        expect: { stage: open, status: active }
      - { after: 23h, expect: { sent: [Reminder] } }

  - test: an ending still counts after its record has started another run
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1m, signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1m, signal: cart.emptied, customer: { email: b@x.test } }
      - { after: 58m, signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: open, status: active, due: 25h } }
      - { after: 2d, expect: { sent: [Reminder] } }

  - test: an ending is carried through one merge to the next
    customer: { email: a@x.test }
    steps:
      - { signal: cart.filled, customer: { email: c@x.test } }
      - { after: 1m, signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1m, signal: cart.emptied, customer: { email: b@x.test } }
      - { after: 58m, signal: cart.filled }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 1h, merge: { email: c@x.test }, expect: { status: active, due: 25h } }

  - test: ending as merged is not an ending
    customer: { email: a@x.test }
    steps:
      - { signal: cart.filled, customer: { email: c@x.test } }
      - { after: 1h, signal: cart.filled }
      - { after: 1h, signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { due: 25h } }
      - { after: 1h, merge: { email: c@x.test }, expect: { status: active, due: 24h } }
      - { after: 2d, expect: { sent: [Reminder] } }

  - test: the customer can enter again after a merge has ended their run
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1m, signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1m, signal: cart.emptied, customer: { email: b@x.test } }
      - { after: 1m, merge: { email: b@x.test } }
      - { after: 1h, signal: cart.filled, expect: { receipt: started } }
      - { after: 2d, expect: { sent: [Reminder] } }

  - test: a run that a timer closes after its goal is an ending
    customer: { email: a@x.test }
    steps:
      - { signal: cart.filled, customer: { email: b@x.test } }
      - { after: 1m, signal: order.paid, customer: { email: b@x.test } }
      - { after: 1m, signal: cart.filled }
      - { after: 2h, merge: { email: b@x.test } }
      - { after: 5d, expect: { sent: [] } }

  - test: an imported purchase from before the cart does not end it, whenever it is imported
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - after: 1h
        history:
          - { signal: cart.filled, time: 2024-03-01T09:00:00Z, customer: { email: b@x.test } }
          - { signal: order.paid, time: 2024-03-01T10:00:00Z, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: open, status: active } }
      - { after: 22h, expect: { sent: [Reminder] } }

  - test: an imported purchase from after the cart ends it
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - after: 5h
        history:
          - { signal: cart.filled, time: 2026-01-05T10:00:00Z, customer: { email: b@x.test } }
          - { signal: order.paid, time: 2026-01-05T11:00:00Z, customer: { email: b@x.test } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 5d, expect: { sent: [] } }

  - test: a login that comes with a new cart starts a run after the old one is ended
    customer: { email: a@x.test }
    steps:
      - signal: cart.filled
      - { after: 1m, signal: cart.filled, customer: { visitor: v } }
      - { after: 1m, signal: cart.emptied, customer: { visitor: v } }
      - after: 58m
        signal: cart.filled
        customer: { email: a@x.test, visitor: v }
        expect: { status: active, due: 25h }
      - { after: 2d, expect: { sent: [Reminder] } }

  - test: a run that lapsed on resuming from a hold ends nothing
    customer: { email: a@x.test }
    steps:
      - { signal: cart.filled, customer: { email: b@x.test } }
      - { hold: checking, customer: { email: b@x.test } }
      - { after: 4d, signal: cart.filled }
      - { after: 1h, resume: checked, customer: { email: b@x.test }, expect: { outcome: lost } }
      - { after: 1h, merge: { email: b@x.test }, expect: { stage: open, status: active } }
