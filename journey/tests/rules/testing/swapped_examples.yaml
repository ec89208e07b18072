# The successful paths of the examples and guides. `SuccessfulPath` in swapped_examples.rs describes the keys.
# Every path starts at 2026-01-05T09:00:00Z.

- file: README.md
  journey: cart
  signals: [{ signal: cart.filled }, { signal: order.paid }]
  outcome: converted

- file: docs/guides/abandoned-carts.md
  journey: cart
  signals:
    - { signal: cart.updated, data: { items: [rug] } }
    - { after: 2h, signal: cart.updated, data: { items: [rug, lamp] } }
    - { signal: order.placed }
    - { signal: cart.updated, data: { items: [] } }
  outcome: converted
  exceptions:
    - late: 3
      because: The cleared cart ends the run before the order arrives, and nothing is undone. The guide warns of this.
      expect: { outcome: emptied }

- file: docs/guides/abandoned-carts.md
  journey: cart
  signals: [{ signal: cart.updated, data: { items: [rug] } }, { after: 2h, signal: order.placed }]
  outcome: converted

- file: docs/journeys/purchases.md
  journey: second_order
  setup: { purchases: { on: shop.order.placed, amount: signal.data.total, once_per: signal.data.id } }
  signals:
    - { signal: shop.order.placed, data: { id: 1, total: 100 } }
    - { signal: shop.order.placed, data: { id: 2, total: 100 } }
    - { signal: shop.order.placed, data: { id: 3, total: 350 } }
  outcome: converted

- file: docs/journeys/signal-data.md
  journey: review
  signals:
    - { signal: shop.order.fulfilled, data: { id: 11, number: "#1" } }
    - { signal: shop.refund.created, data: { id: 50, order_id: 11 } }
  outcome: refunded

- file: docs/guides/team-accounts.md
  journey: team_trial
  signals: [{ signal: account.trial.started, data: { ends_at: "2026-01-19T09:00:00Z" } }, { signal: account.paid }]
  outcome: converted

- file: docs/guides/team-accounts.md
  journey: course
  signals: [{ signal: course.completed }]
  outcome: neutral

- file: docs/guides/team-accounts.md
  journey: team_onboarding
  signals: [{ signal: account.trial.started }, { signal: team.member.trained }]
  outcome: converted

- file: docs/journeys/event-order.md
  journey: order
  signals:
    - { signal: shop.order.placed, data: { order: o-1 } }
    - { signal: billing.payment.received, data: { order: o-1 } }
    - { after: 1d, signal: depot.parcel.shipped, data: { order: o-1 } }
  outcome: converted

- file: docs/journeys/email-tests.md
  journey: welcome
  signals: [{ signal: web.signup }]
  then: [{ after: 1h, signal: email.clicked, data: { journey: welcome, template: hello } }]
  outcome: converted

- file: docs/journeys/experiments.md
  journey: trial
  signals: [{ signal: web.trial.started }, { after: 1d, signal: shop.order.paid }]
  outcome: converted

- file: docs/journeys/goals.md
  journey: cart
  signals: [{ signal: checkout.started }, { after: 2h, signal: order.placed }]
  outcome: converted

- file: docs/journeys/journey-tests.md
  journey: cart
  signals: [{ signal: shop.cart.filled }, { after: 2h, signal: shop.order.paid }]
  outcome: converted

- file: docs/journeys/journey-tests.md
  journey: win_back
  setup: { audiences: [{ audience: dormant, when: "!happened(app.login, 14d)" }] }
  signals: [{ signal: app.login }, { after: 15d, signal: app.login }]
  outcome: returned
  exceptions:
    - late: 1
      because: If the newer login arrives first, the customer never looks dormant, so no run starts.
      expect: { audiences: [] }

- file: docs/journeys/owners.md
  journey: deal
  signals: [{ signal: crm.lead.created }, { signal: books.invoice.sent }, { signal: books.invoice.paid }]
  outcome: converted

- file: docs/journeys/reminders.md
  journey: webinar
  signals:
    - { signal: Web.Signup.done, data: { starts: "2026-01-07T09:00:00Z", zone: UTC } }
    - { after: 2d, signal: Webinar.Session.joined }
  outcome: converted

- file: docs/journeys/tasks.md
  journey: lead
  signals: [{ signal: Web.Demo.requested }, { signal: Shop.Order.paid }]
  outcome: converted

- file: docs/journeys/write.md
  journey: signup
  signals: [{ signal: web.signup }, { signal: web.email.confirmed }]
  outcome: converted

- file: docs/reference/language.md
  journey: parcel
  signals:
    - { signal: Shop.Order.placed, data: { order: o-1, total: 49 } }
    - { signal: Shop.Payment.received, data: { order: o-1 } }
    - { signal: Depot.Goods.picked, data: { order: o-1 } }
    - { after: 1d, signal: Carrier.Parcel.scanned, data: { order: o-1, place: door, driver: Bo } }
  outcome: delivered

- file: examples/cart/journey.yaml
  journey: abandoned_cart
  signals:
    - { signal: shop.cart.updated, data: { item: rug, total: 229 } }
    - { after: 2h, signal: shop.order.placed, data: { total: 229 } }
  outcome: converted

- file: examples/colour/journey.yaml
  journey: loan
  signals:
    - signal: web.form.submitted
      data: { form: loan, application_id: l-1, amount: 900 }
      attributes: { name: Ada, country: NL }
    - { after: 1d, signal: docs.file.uploaded, data: { application_id: l-1, kind: kyc, agent: Bo } }
    - { signal: books.account.opened }
    - { signal: desk.check.passed }
    - { signal: Books.Invoice.updated, data: { Status: Paid } }
    - { signal: Desk.Department.updated, data: { Status: Active } }
  outcome: converted

- file: examples/connected/journeys/journey.yaml
  journey: connected
  signals:
    - { signal: zoho_crm.deal.won, data: { id: "1001", deal_name: Acme, owner_email: sam@example.com } }
    - { signal: zoho_books.invoice.paid }
    - { signal: zendesk.ticket.closed }
  then:
    - result: { action: crm, is: done }
    - result: { action: owner, is: done, gives: { id: U1 } }
  outcome: converted

# This journey takes only one signal, so there is nothing to swap.
- file: examples/credit/journeys/journey.yaml
  journey: credit
  signals: [{ signal: web.credit.asked, data: { amount: 900 } }]
  then: [{ result: { action: score, is: done, gives: { points: 700 } } }]
  outcome: converted

- file: examples/home-loan/journey.yaml
  journey: home_loan
  signals:
    - { signal: loan.application.submitted, data: { amount: 240000 } }
    - { signal: loan.document.uploaded, data: { kind: id } }
    - { signal: loan.document.uploaded, data: { kind: payslip } }
    - { signal: loan.document.uploaded, data: { kind: bank_statement } }
    - { signal: loan.credit.scored, data: { score: 720 } }
    - { after: 2d, signal: loan.offer.signed }
    - { after: 3d, signal: loan.funds.released }
  outcome: converted

- file: examples/lead/journey.yaml
  journey: lead
  setup: { identity: { names: [crm_id, email, phone, visitor], shared: [visitor] } }
  signals:
    - { signal: web.pricing.viewed, customer: { visitor: v-1 } }
    - { signal: web.form.submitted, customer: { visitor: v-1, email: ada@example.com } }
    - { signal: mail.link.clicked }
    - { signal: crm.contact.created, customer: { crm_id: "4711", email: ada@example.com, phone: "+31205550100" } }
    - { signal: phone.call.completed, customer: { phone: "+31205550100" } }
    - { signal: crm.deal.won, customer: { crm_id: "4711" } }
  outcome: converted

- file: examples/loan/journey.yaml
  journey: loan
  signals:
    - { signal: bank.A_SUBMITTED }
    - { signal: bank.A_PARTLYSUBMITTED }
    - { signal: bank.A_PREACCEPTED }
    - { signal: bank.A_ACCEPTED }
    - { signal: bank.O_SENT }
    - { after: 8d, signal: bank.O_SENT_BACK }
    - { after: 4d, signal: bank.A_APPROVED }
  outcome: converted

- file: examples/onboarding/journey.yaml
  journey: onboarding
  signals:
    - { signal: crm.deal.won, data: { plan: Plus } }
    - { signal: billing.mandate.updated, data: { status: active } }
    - { after: 1d, signal: crm.kickoff.completed }
    - { signal: support.ticket.opened, data: { priority: high } }
    - { signal: support.ticket.solved }
    - { signal: app.setup.updated, data: { status: complete } }
    - { signal: billing.invoice.paid }
  outcome: converted

- file: examples/property/journey.yaml
  journey: property_sale
  signals:
    - { signal: web.brochure.downloaded, data: { property: 12 Orchard Row } }
    - { signal: web.enquiry.submitted, data: { property: 12 Orchard Row } }
    - { signal: crm.viewing.booked, data: { viewing_at: "2026-01-07T09:00:00Z" } }
    - { after: 2d, signal: crm.viewing.completed }
    - { after: 2d, signal: crm.offer.made }
    - { after: 1d, signal: crm.offer.accepted }
    - { after: 10d, signal: billing.deposit.paid }
    - { after: 5d, signal: legal.contract.signed }
  outcome: converted

- file: examples/signup/journeys/journey.yaml
  journey: signup
  setup: { contact: { topics: [{ topic: newsletter, title: Newsletter, default: unsubscribed }] } }
  signals:
    - { signal: newsletter.requested }
    - { signal: email.preferences.changed, data: { subscribed: [newsletter] } }
  outcome: converted

- file: examples/webinar/journey.yaml
  journey: webinar
  signals:
    - { signal: crm.contact.invited, data: { topic: First homes, starts: "2026-01-07T08:30:00Z" } }
    - { signal: webinar.attendee.registered, data: { topic: First homes, starts: "2026-01-07T08:30:00Z" } }
    - { after: 2d, signal: webinar.attendee.left, data: { minutes: 44 } }
    - { after: 2d, signal: crm.consultation.booked }
  outcome: converted

- file: examples/welcome/journey.yaml
  journey: welcome
  signals:
    - { signal: web.signup, data: { plan: pro } }
    - { signal: web.email.confirmed }
    - { signal: Shop.Order.updated, data: { status: open, total: 45 } }
    - { signal: Shop.Order.updated, data: { status: paid } }
  outcome: converted

- file: node/src/cli/demo/workspace/journeys/win_back.yaml
  journey: win_back
  setup:
    contact: { topics: [{ topic: offers, title: Offers }] }
    audiences: [{ audience: lapsed_buyers, when: "happened(shop.order.placed) && !happened(shop.order.placed, 30d)" }]
  signals: [{ signal: shop.order.placed }, { after: 31d, signal: shop.order.placed }]
  outcome: converted
  exceptions:
    - late: 1
      because: If the newer order arrives first, the buyer never looks lapsed, so no run starts.
      expect: { audiences: [] }
