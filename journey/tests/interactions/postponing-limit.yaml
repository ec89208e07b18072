journey: postponing_limit
entry: [{ on: shop.offer }]
reentry: { mode: concurrent }
stages:
  - stage: sent
    enter: [{ email: { to: "{{ customer.email }}", subject: Offer, text: "Stop (unsubscribe:)" } }]
    end: done
