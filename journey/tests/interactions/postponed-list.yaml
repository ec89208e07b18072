journey: postponed_list
entry: [{ on: shop.offer }]
stages:
  - stage: open
    enter:
      - email: { to: "{{ customer.email }}", subject: One, text: "Stop (unsubscribe:)" }
      - email: { to: "{{ customer.email }}", subject: Two, text: "Stop (unsubscribe:)" }
      - email: { to: "{{ customer.email }}", subject: Receipt, text: Thanks, required: true }
    transitions: [{ to: more, on: shop.more }]
  - stage: more
    enter:
      - email: { to: "{{ customer.email }}", subject: Three, text: "Stop (unsubscribe:)" }
      - email: { to: "{{ customer.email }}", subject: Four, text: "Stop (unsubscribe:)" }
      - email: { to: team@example.org, subject: Staff, text: Call them }
    end: done
