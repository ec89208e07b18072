journey: property_sale
title: Property sale
description: Follow a buyer from the first enquiry, through a viewing and an offer, to the day they get the keys.
goal: { stage: sold, within: 120d }
reentry: { mode: after_exit }
variables:
  property: { type: text, from: signal.data.property, on: [web.brochure.downloaded, web.enquiry.submitted] }
  viewing_at: { type: time, from: signal.data.viewing_at, on: crm.viewing.booked }
entry:
  - on: web.brochure.downloaded
  - { on: web.enquiry.submitted, stage: enquired }
stages:
  - stage: browsing
    title: Browsing
    transitions:
      - { to: enquired, on: web.enquiry.submitted }
      # People who came to a webinar are worth a call before they ask for one.
      - when: happened("webinar.attendee.left", "30d")
        do:
          - task: { to: sales, title: 'Call {{ customer.name | default: customer.id }}, who attended a webinar', due: 2d }
      - { to: lost, after: 14d }
  - stage: enquired
    title: New enquiry
    enter:
      - email: { to: "{{ customer.email }}", template: property_enquiry }
      - task:
          to: sales
          title: 'Call {{ customer.name | default: customer.id }} about {{ vars.property }}'
          due: 1d
          cancel_on_leave: true
    transitions:
      - { to: viewing, on: crm.viewing.booked }
      - { to: lost, after: 14d }
  - stage: viewing
    title: Viewing booked
    enter:
      - email: { to: "{{ customer.email }}", template: property_viewing }
    remind:
      - before: vars.viewing_at
        by: 1d
        do:
          - email: { to: "{{ customer.email }}", template: property_viewing, subject: See you tomorrow }
    transitions:
      - { to: viewed, on: crm.viewing.completed }
      - { to: enquired, on: crm.viewing.cancelled }
      - { to: lost, after: 30d }
  - stage: viewed
    title: Viewed
    transitions:
      - { to: offer, on: crm.offer.made }
      - { to: viewing, on: crm.viewing.booked }
      - { to: lost, after: 14d }
  - stage: offer
    title: Offer made
    transitions:
      - { to: closing, on: crm.offer.accepted }
      - { to: lost, on: crm.offer.rejected }
  - stage: closing
    title: Contract and deposit
    stalled_after: 30d
    transitions:
      - to: sold
        all: [legal.contract.signed, billing.deposit.paid]
      - { to: lost, after: 60d }
  - stage: sold
    title: Sold
    enter:
      - email: { to: "{{ customer.email }}", template: property_sold }
    end: converted
  - { stage: lost, title: Lost, end: lost }
