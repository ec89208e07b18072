journey: lead
entry: [{ on: lead.created }]
stages:
  - stage: calling
    enter:
      - task:
          to: sales
          title: 'Call {{ customer.name | default: "the customer" }}'
          outcomes: [won, lost]
          cancel_on_leave: true
          await: call
      - call: { to: sms, seats: "{{ signal.data.seats | json }}", only_in_stage: true }
    transitions:
      - { to: won, when: action.call.result == "won" }
  - { stage: won, end: converted }
