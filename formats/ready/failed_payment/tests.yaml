  - test: an unpaid invoice gets three emails, however often its payment fails
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
      - ${signal failure id=1001 total currency link}
        expect: { receipt: started }
      - { after: 1h, expect: { sent: [${email.first}] } }
      - after: 1d
        ${signal failure id=1001 total currency link}
      - { after: 2d, expect: { sent: [${email.second}] } }
      - { after: 4d, expect: { sent: [${email.last}] } }
      - after: 10d
        ${signal failure id=1001 total currency link}
      - { after: 30d, expect: { sent: [] } }

#if payment
  - test: paying stops the emails, and counts towards the goal
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
      - ${signal failure id=1001 total currency link}
      - { after: 1h, expect: { sent: [${email.first}] } }
#if goal.amount
      - after: 1h
        ${signal goal total=60.5 currency id=1001}
        expect: { goal: in_time, revenue: 60.5 }
#else
      - after: 1h
        ${signal goal id=1001}
        expect: { goal: in_time }
#end
      - { after: 30d, expect: { sent: [], outcome: converted } }
#end

  - test: closing another invoice stops nothing
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
      - ${signal failure id=1001 total currency link}
      - ${signal stop id=1002}
      - { after: 1h, expect: { sent: [${email.first}] } }

  - test: an invoice that closes first gets no email
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
      - ${signal stop id=1001}
      - after: 1m
        ${signal failure id=1001 total currency link}
#if needs_blocking
#else
        time: -1h
#end
      - { after: 30d, expect: { sent: [] } }

#if ending
  - test: the end of its subscription stops the emails, and that of another does not
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
      - ${signal failure id=1001 subscription=2001 total currency link}
      - after: 1m
        ${signal ending id=2002}
      - { after: 1h, expect: { sent: [${email.first}] } }
      - ${signal ending id=2001}
      - { after: 30d, expect: { sent: [], outcome: cancelled } }
#end

  - test: a customer who has unsubscribed is told too
    customer: ${test_customer}
    steps:
      - ${administrator_joins?}
#if role
      - { signal: email.unsubscribed, customer: { email: ada@example.com } }
#else
      - { signal: email.unsubscribed }
#end
      - ${signal failure id=1001}
      - { after: 1h, expect: { sent: [${email.first}] } }

#if role
  - test: only the current administrators are told
    customer: ${test_customer}
    steps:
      - ${administrator_joins}
      - { signal: team.joined, customer: { email: ben@example.com }, member_of: [{ account_id: acme, role: ${role} }] }
      - { signal: team.joined, customer: { email: cleo@example.com }, member_of: [{ account_id: acme, role: ${role} }] }
      - { signal: team.joined, customer: { email: dan@example.com }, member_of: [{ account_id: acme }] }
      - ${signal failure id=1001 total currency link}
      - { after: 30m, signal: team.left, customer: { email: cleo@example.com }, member_of: [{ account_id: acme, left: true }] }
      - { after: 30m, expect: { sent: [ada@example.com, ben@example.com] } }
#end
