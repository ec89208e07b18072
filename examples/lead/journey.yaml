# One lead across four applications, each of which knows the person by a different identifier. It needs:
#   sojourn identity put crm_id email phone visitor --shared visitor
journey: lead
title: From first visit to signed deal
identify_by: [crm_id, email, phone, visitor]
entry:
  - on: web.pricing.viewed # the website knows a visitor ID
stages:
  - stage: browsing
    transitions:
      - { to: subscribed, on: web.form.submitted } # the form links it to an email address
      - { to: lost, after: 30d }
  - stage: subscribed
    transitions:
      - { to: interested, on: mail.link.clicked } # the mailer knows only the address
      - { to: lost, after: 14d }
  - stage: interested
    enter:
      - task: { to: sales, title: "Add {{ customer.email }} to the CRM, and call them" }
    transitions:
      - { to: qualified, on: phone.call.completed } # the phone system knows only the number
      - { to: lost, after: 30d }
  - stage: qualified
    transitions:
      - { to: won, on: crm.deal.won } # a deal names only the CRM's own ID
      - { to: lost, after: 60d }
  - stage: won
    end: converted
  - stage: lost
    end: lost
