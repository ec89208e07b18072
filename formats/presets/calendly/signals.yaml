# A booking is one invitee's place in a meeting. Rescheduling cancels it, and creates another with a new URI.
- type: calendly.invitee.created
  title: Meeting booked
  fields: [name, timezone, rescheduled, scheduled_event.name, scheduled_event.start_time]
  customer: [email]
  means:
    appointment.booked:
      booking: signal.data.uri
      title: signal.data.scheduled_event.name
      start: 'signal.data.scheduled_event.start_time == null ? null : timestamp(signal.data.scheduled_event.start_time)'
      end: 'signal.data.scheduled_event.end_time == null ? null : timestamp(signal.data.scheduled_event.end_time)'
      time_zone: signal.data.timezone
      location: >-
        has(signal.data.scheduled_event.location.join_url) && signal.data.scheduled_event.location.join_url != null
        ? signal.data.scheduled_event.location.join_url : signal.data.scheduled_event.location.location
      reschedule_link: signal.data.reschedule_url
- type: calendly.invitee.canceled
  title: Meeting cancelled
  fields: [name, timezone, rescheduled, scheduled_event.name, scheduled_event.start_time]
  customer: [email]
  means:
    appointment.cancelled:
      booking: signal.data.uri
      title: signal.data.scheduled_event.name
      start: 'signal.data.scheduled_event.start_time == null ? null : timestamp(signal.data.scheduled_event.start_time)'
      end: 'signal.data.scheduled_event.end_time == null ? null : timestamp(signal.data.scheduled_event.end_time)'
      time_zone: signal.data.timezone
- type: calendly.invitee.released
  title: Meeting cancelled elsewhere
  fields: [booking, is_closed]
  customer: [email]
  means:
    appointment.released:
      booking: signal.data.booking
- type: calendly.invitee_no_show.created
  title: Invitee did not attend
  fields: [name, timezone, rescheduled, scheduled_event.name, scheduled_event.start_time]
  customer: [email]
