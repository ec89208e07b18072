journey: winback
entry: [{ on: web.signup }]
stages:
  - stage: active
    transitions:
      - { to: dormant, idle: [app.login, shop.order], for: 14d }
      - { to: trial, on: app.trial }
  - stage: trial
    transitions:
      - { to: dormant, idle: app.login, where: signal.data.human, for: 14d }
  - stage: dormant
    enter: [{ email: { to: "{{ customer.email }}", subject: We miss you, text: Hi } }]
    transitions: [{ to: active, on: app.login }]
