paths: home_buyers
title: From first contact to new home
goal: Bought
stages:
  - { stage: Brochure, on: web.brochure.downloaded }
  - { stage: Webinar signup, on: webinar.attendee.registered }
  - { stage: Webinar attended, on: webinar.attendee.left }
  - { stage: Consultation, on: crm.consultation.booked }
  - { stage: Enquiry, on: web.enquiry.submitted }
  - { stage: Viewing, on: crm.viewing.completed }
  - { stage: Offer, on: crm.offer.made }
  - { stage: Offer rejected, on: crm.offer.rejected }
  - { stage: Bought, all: [legal.contract.signed, billing.deposit.paid] }
variables:
  channel: { type: text, from: signal.data.channel }
ends: { after: 45d, at: [Bought] }
