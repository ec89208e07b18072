  - test: a booking gets a reminder a day before and an hour before
    customer: { email: ada@example.com }
    steps:
      - ${signal booking id=1001 start=2026-01-08T09:00:00Z title time_zone location reschedule_link end}
        expect: { receipt: started }
      - { after: 47h, expect: { sent: [] } }
      - { after: 1h, expect: { sent: [${email.day}] } }
      - { after: 23h, expect: { sent: [${email.hour}] } }
      - { after: 7d, expect: { sent: [] } }

  - test: a booking for the same day gets only the last reminder
    customer: { email: ada@example.com }
    steps:
      - ${signal booking id=1001 start=2026-01-05T15:00:00Z end}
#if invitation
        expect: { sent: [${email.booked}] }
#else
        expect: { sent: [] }
#end
      - { after: 5h, expect: { sent: [${email.hour}] } }
      - { after: 7d, expect: { sent: [] } }

  - test: a booking at the last minute gets no reminder
    customer: { email: ada@example.com }
    steps:
      - ${signal booking id=1001 start=2026-01-05T09:45:00Z title time_zone location reschedule_link end}
#if invitation
        expect: { sent: [${email.booked}] }
#else
        expect: { sent: [] }
#end
      - { after: 7d, expect: { sent: [] } }

  - test: a booking that has already started gets nothing
    customer: { email: ada@example.com }
    steps:
      - ${signal booking id=1001 start=2026-01-05T08:00:00Z end}
        expect: { sent: [] }
      - { after: 7d, expect: { sent: [] } }

  - test: after rescheduling, only the new time gets reminders
    customer: { email: ada@example.com }
    steps:
      - ${signal booking id=1001 start=2026-01-08T09:00:00Z title time_zone location reschedule_link end}
      - after: 1h
        ${signal booking id=1002 start=2026-01-15T09:00:00Z title time_zone location reschedule_link end}
      - ${signal cancellation id=1001}
        expect: { outcome: cancelled }
      - { after: 8d, expect: { sent: [] } }
      - { after: 3d, expect: { sent: [${email.day}, ${email.hour}] } }

  - test: a booking that is cancelled first gets none
    customer: { email: ada@example.com }
    steps:
      - ${signal cancellation id=1001}
      - after: 1m
        ${signal booking id=1001 start=2026-01-08T09:00:00Z title time_zone location reschedule_link end}
      - { after: 7d, expect: { sent: [] } }

#if invitation
  - test: the calendar entry is created, moved and cancelled
    customer: { email: ada@example.com }
    steps:
      - ${signal booking id=1001 start=2026-01-08T09:00:00Z title time_zone location reschedule_link end}
        expect: { sent: [{ template: ${email.booked}, calendar: { starts: "2026-01-08T09:00:00Z" } }] }
      - after: 1h
        ${signal booking id=1001 start=2026-01-08T09:00:00Z title time_zone location reschedule_link end}
        expect: { sent: [] }
      - after: 1h
        ${signal booking id=1001 start=2026-01-15T09:00:00Z title time_zone location reschedule_link end}
        expect: { sent: [{ template: ${email.moved}, calendar: { starts: "2026-01-15T09:00:00Z" } }] }
      - after: 1h
        ${signal cancellation id=1001}
        expect: { sent: [{ template: ${email.cancelled}, calendar: { cancelled: true } }] }
      - { after: 14d, expect: { sent: [] } }
#end
