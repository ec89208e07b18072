journey: greeting
entry: [{ on: g.joined }]
stages:
  - stage: greeted
    enter: [{ email: { to: "{{ customer.email }}", subject: Hello, text: Welcome } }]
    end: neutral
