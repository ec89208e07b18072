journey: welcome
entry: [{ on: contact.created }]
exit: [{ on: contact.deleted, outcome: deleted }]
stages:
  - stage: new
    enter: [{ email: { to: "{{ customer.inbox }}", subject: "Welcome {{ signal.data.name }}", text: Hi } }]
    transitions:
      - { to: active, on: app.used }
      - { to: new, on: contact.reset }
      - { to: done, on: contact.closed }
  - { stage: active, transitions: [{ to: done, on: contact.closed }] }
  - { stage: done, end: done, enter: [{ email: { to: "{{ customer.inbox }}", subject: Bye, text: Hi } }] }
