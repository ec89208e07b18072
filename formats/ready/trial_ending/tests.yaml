  - test: the reminder comes three days before the end
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
      - ${signal trial id=1001 trial_end=2026-01-19T09:00:00Z has_payment_method}
        expect: { receipt: started }
      - { after: 263h, expect: { sent: [] } }
      - { after: 1h, expect: { sent: [${email.email}] } }
      - { after: 30d, expect: { sent: [] } }

  - test: the reminder follows an extension
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
      - ${signal trial id=1001 trial_end=2026-01-19T09:00:00Z}
      - after: 5d
        ${signal trial id=1001 trial_end=2026-01-26T09:00:00Z}
      - { after: 12d, expect: { sent: [] } }
      - { after: 1d, expect: { sent: [${email.email}] } }
      - { after: 30d, expect: { sent: [] } }

  - test: an extension after the reminder gets another
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
      - ${signal trial id=1001 trial_end=2026-01-19T09:00:00Z}
      - { after: 12d, expect: { sent: [${email.email}] } }
      - ${signal trial id=1001 trial_end=2026-01-26T09:00:00Z}
      - { after: 5d, expect: { sent: [] } }
      - { after: 1d, expect: { sent: [${email.email}] } }

  - test: a trial that is nearly over gets the reminder at once
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
      - ${signal trial id=1001 trial_end=2026-01-06T09:00:00Z}
        expect: { sent: [${email.email}] }
      - { after: 30d, expect: { sent: [] } }

  - test: a trial that is already over gets nothing
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
      - ${signal trial id=1001 trial_end=2026-01-04T09:00:00Z}
        expect: { sent: [] }
      - { after: 30d, expect: { sent: [] } }

#if subscription
  - test: subscribing stops the reminder
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
      - ${signal trial id=1001 trial_end=2026-01-19T09:00:00Z}
      - after: 2d
        ${signal subscription id=1001}
        expect: { outcome: converted }
      - { after: 30d, expect: { sent: [] } }
#end

#if payment
  - test: paying stops the reminder
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
      - ${signal trial id=1001 trial_end=2026-01-19T09:00:00Z}
      - after: 2d
        ${signal payment subscription=1001}
        expect: { outcome: converted }
      - { after: 30d, expect: { sent: [] } }
#end

  - test: cancelling stops the reminder, even if it is reported first
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
      - ${signal cancellation id=1001}
      - ${signal trial id=1001 trial_end=2026-01-19T09:00:00Z}
        time: -1h
      - { after: 30d, expect: { sent: [] } }

#if role
  - test: only the current administrators get the reminder
    customer: ${test_customer}
    steps:
      - ${administrator_joins}
      - { signal: team.joined, customer: { email: ben@example.com }, member_of: [{ account_id: acme, role: ${role} }] }
      - { signal: team.joined, customer: { email: cleo@example.com }, member_of: [{ account_id: acme, role: ${role} }] }
      - { signal: team.joined, customer: { email: dan@example.com }, member_of: [{ account_id: acme }] }
      - ${signal trial id=1001 trial_end=2026-01-19T09:00:00Z}
      - { after: 1d, signal: team.left, customer: { email: cleo@example.com }, member_of: [{ account_id: acme, left: true }] }
      - { after: 10d, expect: { sent: [ada@example.com, ben@example.com] } }
#end
