journey: news
identify_by: [crm_id, email]
entry: [{ on: news.joined }]
stages:
  - stage: joined
    transitions:
      - { on: news.due, do: [{ email: { to: "{{ customer.email }}", subject: News, text: Hi } }] }
      - { to: gone, on: news.left }
  - { stage: gone, end: lost }
