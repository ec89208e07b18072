  - test: each order gets one request
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - ${signal order id=1001 items=2 number}
        expect: { receipt: started }
      - { after: ${days}d, expect: { sent: [${email.email}] } }
      - after: 2d
        ${signal order id=1001 items=2 number}
      - { after: ${later}d, expect: { sent: [] } }

#if remembers_products
  - test: the renewals of one product get one request
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - ${signal order id=1001 items=1 recurring=true number}
      - { after: ${days}d, expect: { sent: [${email.email}] } }
      - after: 30d
        ${signal order id=1002 items=1 recurring=true number}
      - { after: ${later}d, expect: { sent: [] } }
#end

#if refund
  - test: a refund stops only its own order
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - ${signal order id=1001 items=2 number}
      - ${signal order id=1002 items=1 number}
      - after: 1h
        ${signal refund id=1001}
        expect: { outcome: refunded }
      - { after: ${later}d, expect: { sent: [${email.email}] } }
#end

#if refund
  - test: an order that is refunded first gets no request
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - ${signal refund id=1001}
      - after: 10d
        ${signal order id=1001 items=2 number}
      - { after: ${later}d, expect: { sent: [] } }
#end

#if cancellation
  - test: a cancelled order gets no request
    customer: { email: ada@example.com }
    steps:
      - { signal: email.subscribed }
      - ${signal order id=1001 items=2 number}
      - after: 1h
        ${signal cancellation id=1001}
        expect: { outcome: cancelled }
      - { after: ${later}d, expect: { sent: [] } }
#end

#if subscribers_only
  - test: someone who has not subscribed gets nothing
    customer: { email: ada@example.com }
    steps:
      - ${signal order id=1001 items=2 number}
      - { after: ${later}d, expect: { sent: [] } }
#end
