  - test: an unpaid invoice gets three emails, however often its payment fails
    customer: { email: ada@example.com }
    steps:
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
    customer: { email: ada@example.com }
    steps:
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
    customer: { email: ada@example.com }
    steps:
      - ${signal failure id=1001 total currency link}
      - ${signal stop id=1002}
      - { after: 1h, expect: { sent: [${email.first}] } }

  - test: an invoice that closes first gets no email
    customer: { email: ada@example.com }
    steps:
      - ${signal stop id=1001}
      - after: 1m
        ${signal failure id=1001 total currency link}
      - { after: 30d, expect: { sent: [] } }

  - test: a customer who has unsubscribed is told too
    customer: { email: ada@example.com }
    steps:
      - { signal: email.unsubscribed }
      - ${signal failure id=1001}
      - { after: 1h, expect: { sent: [${email.first}] } }
