journey: größe
entry: [{ on: web.form.submitted }]
stages:
  - stage: greeted
    transitions:
      - { to: answered, on: mail.replied, when: 'signal.data.n > 3 && has(customer.plan)' }
      - { to: silent, after: 3d }
  - stage: answered
    end: converted
  - stage: silent
    end: lost
