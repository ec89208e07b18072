  - test: the reminder comes three days before the end
    customer: { email: ada@example.com }
    steps:
      - ${signal trial id=1001 trial_end=2026-01-19T09:00:00Z has_payment_method}
        expect: { receipt: started }
      - { after: 263h, expect: { sent: [] } }
      - { after: 1h, expect: { sent: [${email.email}] } }
      - { after: 30d, expect: { sent: [] } }

  - test: the reminder follows an extension
    customer: { email: ada@example.com }
    steps:
      - ${signal trial id=1001 trial_end=2026-01-19T09:00:00Z}
      - after: 5d
        ${signal trial id=1001 trial_end=2026-01-26T09:00:00Z}
      - { after: 12d, expect: { sent: [] } }
      - { after: 1d, expect: { sent: [${email.email}] } }
      - { after: 30d, expect: { sent: [] } }

  - test: an extension after the reminder gets another
    customer: { email: ada@example.com }
    steps:
      - ${signal trial id=1001 trial_end=2026-01-19T09:00:00Z}
      - { after: 12d, expect: { sent: [${email.email}] } }
      - ${signal trial id=1001 trial_end=2026-01-26T09:00:00Z}
      - { after: 5d, expect: { sent: [] } }
      - { after: 1d, expect: { sent: [${email.email}] } }

  - test: a trial that is nearly over gets the reminder at once
    customer: { email: ada@example.com }
    steps:
      - ${signal trial id=1001 trial_end=2026-01-06T09:00:00Z}
        expect: { sent: [${email.email}] }
      - { after: 30d, expect: { sent: [] } }

  - test: a trial that is already over gets nothing
    customer: { email: ada@example.com }
    steps:
      - ${signal trial id=1001 trial_end=2026-01-04T09:00:00Z}
        expect: { sent: [] }
      - { after: 30d, expect: { sent: [] } }

#if subscription
  - test: subscribing stops the reminder
    customer: { email: ada@example.com }
    steps:
      - ${signal trial id=1001 trial_end=2026-01-19T09:00:00Z}
      - after: 2d
        ${signal subscription id=1001}
        expect: { outcome: converted }
      - { after: 30d, expect: { sent: [] } }
#end

#if payment
  - test: paying stops the reminder
    customer: { email: ada@example.com }
    steps:
      - ${signal trial id=1001 trial_end=2026-01-19T09:00:00Z}
      - after: 2d
        ${signal payment subscription=1001}
        expect: { outcome: converted }
      - { after: 30d, expect: { sent: [] } }
#end

  - test: cancelling stops the reminder, even if it is reported first
    customer: { email: ada@example.com }
    steps:
      - ${signal cancellation id=1001}
      - ${signal trial id=1001 trial_end=2026-01-19T09:00:00Z}
        time: -1h
      - { after: 30d, expect: { sent: [] } }
