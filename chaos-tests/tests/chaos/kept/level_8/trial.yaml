journey: trial
goal: { stage: paid, within: 3650d }
variables:
  renews: { type: time, from: signal.data.renews }
entry:
  - { on: trial.invited, stage: waiting, from: 2020-01-01, until: 2099-01-01, at_most: 1 }
  - { on: trial.started }
stages:
  - stage: choose
    split:
      name: offer
      groups:
        - { group: control, share: 50, to: waiting, holdout: true }
        - { group: discount, share: 50, to: waiting }
  - stage: waiting
    remind:
      - before: vars.renews
        by: [1d, 1h]
        do: [{ log: "reminder {{ round }}" }]
    transitions:
      - { on: trial.visited, do: [{ log: visited }] }
      - to: paid
        all:
          - { on: trial.signed, where: signal.data.form == "terms" }
          - { on: trial.signed, where: 'signal.data.form.matches(r"^\Qmandate\E$")' }
        within: 3650d
      - { to: paid, on: trial.upgraded, when: happened(trial.priced) }
  - { stage: paid, end: converted }
