journey: news
entry: [{ on: news.joined }]
stages:
  - stage: joined
    transitions:
      - { on: news.due, do: [{ email: { to: "{{ customer.email }}", subject: News, text: Hi } }] }
      - { on: gift.sent, do: [{ email: { to: "{{ signal.data.friend }}", subject: Gift, text: Hi } }] }
      - { on: card.sent, do: [{ email: { to: "{{ customer.name }} <{{ customer.email }}>", subject: Card, text: Hi } }] }
      - { on: code.due, do: [{ call: { to: sms, number: "{{ customer.phone }}" } }] }
      - { to: gone, on: news.left }
  - { stage: gone, end: lost }
