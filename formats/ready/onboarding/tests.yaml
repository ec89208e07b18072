  - test: a client who gets started is welcomed, and asked how it is going
    customer: { email: ada@example.com }
    steps:
      - ${signal deal id=1001 owner_email}
        expect: { sent: [${email.welcome}] }
#if payment
      - after: 1h
        ${signal payment}
#end
#if ticket
      - after: 1h
        ${signal ticket}
#end
      - { after: 2d, expect: { sent: [${email.check_in}], outcome: converted } }

#if has_both
  - test: support can come before billing
    customer: { email: ada@example.com }
    steps:
      - ${signal deal id=1001 owner_email}
#if ticket
      - after: 1h
        ${signal ticket}
#end
#if payment
      - after: 1h
        ${signal payment}
#end
      - { after: 2d, expect: { sent: [${email.check_in}], outcome: converted } }
#end

  - test: the owner is told once if it stalls, and it can still finish
    customer: { email: ada@example.com }
    steps:
      - ${signal deal id=1001 owner_email}
      - { after: ${days}d, expect: { sent: [${email.stalled}] } }
      - { after: 7d, expect: { sent: [] } }
#if payment
      - after: 1h
        ${signal payment}
#end
#if ticket
      - after: 1h
        ${signal ticket}
#end
      - { after: 2d, expect: { sent: [${email.check_in}] } }

  - test: a deal that is won twice is welcomed once
    customer: { email: ada@example.com }
    steps:
      - ${signal deal id=1001 owner_email}
        expect: { sent: [${email.welcome}] }
      - after: 1h
        ${signal deal id=1001 owner_email}
        expect: { sent: [] }
#if own_emails

  - test: a reply hands the client over to a colleague
    customer: { email: ada@example.com }
    steps:
      - ${signal deal id=1001 owner_email}
      - { after: 1h, signal: email.replied, data: { journey: ${journey} }, expect: { outcome: neutral } }
      - { after: ${days}d, expect: { sent: [] } }
#end
