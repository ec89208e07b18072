contact: { channels: [sms] }
tests:
  - test: a fallback that is not needed does not count as a changed address
    customer: { email: a@x.test }
    steps:
      - { signal: web.joined, attributes: { name: Ann, mobile: "+3161", phone: "+3120" }, expect: { sent: [webhook, webhook, webhook] } }

  - test: nor does an address that was blank all along
    customer: { email: a@x.test }
    steps:
      - { signal: web.joined, attributes: { mobile: "+3161" }, expect: { sent: [webhook, webhook, webhook] } }
      - { signal: web.confirmed, expect: { sent: [{ template: welcome, to: a@x.test }] } }

  - test: nor does text that is joined to the address
    customer: { email: a@x.test }
    steps:
      - { signal: web.joined, attributes: { mobile: "+3161" } }
      - { signal: web.pushed, expect: { sent: [webhook] } }
