journey: notice
entry: [{ on: web.joined }]
stages:
  - stage: joined
    enter:
      - webhook: { to: sms, body: { to: "{{ customer.mobile | default: customer.phone }}" } }
      - webhook: { to: sms, body: { text: "Hi {{ customer.name | default: customer.email }}" } }
      - webhook: { to: sms, body: { copy_to: "{{ customer.phone | default: '' }}" } }
    transitions:
      - { to: welcomed, on: web.confirmed }
      - { on: web.pushed, do: [{ webhook: { to: sms, body: { topic: "user_{{ customer.email }}" } } }] }
  - stage: welcomed
    enter: [{ email: { to: "{{ customer.email }}", template: welcome } }]
    end: done
