journey: ${journey}
title: ${title}
description: ${description}
zone: ${zone?}
reorder_within: 7d
instance_key: ${instance_key}
reentry: { mode: never }
variables:
  title: ${booking.title?}
  start: ${booking.start}
  time_zone: ${booking.time_zone?}
  location: ${booking.location?}
#if booking.location
  is_online: { from: 'string(vars.location).startsWith("https://") && !string(vars.location).contains(" ")' }
#end
  reschedule_link: ${booking.reschedule_link?}
entry:
  - on: ${booking.on}
    where: ${booking.where?}
    when: ${not_stopped?}
  # A cancellation that comes first uses up the booking's only run.
  - on: ${cancellation.on}
    where: ${cancellation.where?}
    stage: cancelled
exit:
  - on: ${cancellation.on}
    where: ${cancellation.where?}
    outcome: cancelled
stages:
  - stage: booked
    title: Booked
    remind:
      - before: vars.start
        by: 24h
        do:
          - email: { to: "{{ customer.email }}", template: ${email.day}, required: true }
      - before: vars.start
        by: 1h
        do:
          - email: { to: "{{ customer.email }}", template: ${email.hour}, required: true }
    transitions:
      - { to: started, at: vars.start }
  - { stage: started, title: Appointment started, end: neutral }
  - { stage: cancelled, title: Already cancelled, end: neutral }
