topics:
  - topic: newsletter
    title: Newsletter
    description: Our news, about once a month
    default: unsubscribed
