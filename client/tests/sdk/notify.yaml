# For the tests of the SDKs' webhook verification. The tests create the endpoint.
journey: notify
entry: [{ on: notify.asked }]
stages:
  - stage: asked
    enter: [{ webhook: { to: receiver, body: { name: "{{ customer.id }}" } } }]
    transitions: [{ to: done, on: notify.ended }]
  - { stage: done, end: done }
