journey: welcome
reentry: { mode: never }
entry: [{ on: web.signup }]
stages:
  - stage: new
    transitions:
      - { to: active, on: app.used }
      - { after: 1d, do: [{ email: { to: "{{ customer.email }}", subject: Tips, text: Hi } }] }
      - { to: lost, after: 3d }
  - { stage: active, end: converted }
  - { stage: lost, end: lost }
