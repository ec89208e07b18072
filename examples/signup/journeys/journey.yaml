# Double opt-in: a form asks for the newsletter, and the owner of the address confirms.
journey: signup
title: Newsletter sign-up
entry:
  - on: newsletter.requested
stages:
  - stage: asked
    enter:
      # This email has no topic, because its reader has not subscribed yet.
      - email: { to: "{{ customer.email }}", template: signup_confirm }
    transitions:
      - to: subscribed
        on: email.preferences.changed
        where: '"newsletter" in signal.data.subscribed'
      # Submitting the form again sends another link, at most once a day.
      - { to: asked, on: newsletter.requested }
      - { to: unconfirmed, after: 30d }
  - stage: subscribed
    enter:
      - email: { to: "{{ customer.email }}", template: signup_welcome, topic: newsletter }
    end: converted
  - { stage: unconfirmed, end: lost }
