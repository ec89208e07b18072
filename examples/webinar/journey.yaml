journey: webinar
title: Webinar
description: Invite people, remind them before the start, and follow up whether or not they attend.
goal: { stage: consultation, within: 30d }
reentry: { mode: after_exit }
variables:
  topic: { type: text, from: signal.data.topic, on: [crm.contact.invited, webinar.attendee.registered] }
  starts: { type: time, from: signal.data.starts, on: [crm.contact.invited, webinar.attendee.registered] }
entry:
  - on: crm.contact.invited
  - { on: webinar.attendee.registered, stage: registered } # without an invitation
stages:
  - stage: invited
    title: Invited
    enter:
      - email: { to: "{{ customer.email }}", template: webinar_invitation }
    transitions:
      - { to: registered, on: webinar.attendee.registered }
      - { to: not_registered, at: vars.starts }
  - stage: registered
    title: Registered
    enter:
      - email: { to: "{{ customer.email }}", template: webinar_confirmation }
    remind:
      - before: vars.starts
        by: [1d, 1h]
        do:
          - email: { to: "{{ customer.email }}", template: webinar_reminder }
    transitions:
      - { to: attended, on: webinar.attendee.left, where: signal.data.minutes >= 15 }
      - { to: missed, after: { field: vars.starts, offset: 2h } }
  - stage: attended
    title: Attended
    enter:
      - email: { to: "{{ customer.email }}", template: webinar_thanks }
    transitions:
      - { to: consultation, on: crm.consultation.booked }
      - { to: no_response, after: 10d }
  - stage: missed
    title: Missed it
    enter:
      - email: { to: "{{ customer.email }}", template: webinar_recording }
    transitions:
      - { to: consultation, on: crm.consultation.booked }
      - { to: no_response, after: 10d }
  - { stage: consultation, title: Consultation booked, end: converted }
  - { stage: no_response, title: No response, end: lost }
  - { stage: not_registered, title: Did not register, end: lost }
