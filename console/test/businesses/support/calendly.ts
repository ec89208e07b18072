// Calendly's webhooks, with the fields and types of its documented samples. Times are in milliseconds.

export interface Booking {
  id: string;
  email: string;
  name: string;
  timeZone: string;
  start: number;
}

const formatTime = (time: number) => new Date(time).toISOString().replace("Z", "000Z");

/** `rescheduled` marks the cancellation of a booking that another one replaces. */
export function inviteeEvent(type: "created" | "canceled", booking: Booking, time: number, rescheduled = false) {
  const { id, email, name, timeZone, start } = booking;
  const meeting = `https://api.calendly.com/scheduled_events/${id}`;
  const status = type === "created" ? "active" : "canceled";
  return {
    created_at: formatTime(time),
    created_by: "https://api.calendly.com/users/HOST",
    event: `invitee.${type}`,
    payload: {
      cancel_url: `https://calendly.com/cancellations/${id}`,
      email,
      event: meeting,
      first_name: null,
      last_name: null,
      name,
      questions_and_answers: [],
      reschedule_url: `https://calendly.com/reschedulings/${id}`,
      rescheduled,
      status,
      text_reminder_number: null,
      timezone: timeZone,
      uri: `${meeting}/invitees/${id}`,
      scheduled_event: {
        uri: meeting,
        name: "Kick-off",
        status,
        start_time: formatTime(start),
        end_time: formatTime(start + 1_800_000),
        location: { type: "zoom", status: "pushed", join_url: `https://zoom.example/j/${id}` },
        event_memberships: [{ user: "https://api.calendly.com/users/HOST", user_email: "sam@harbour.test" }],
      },
    },
  };
}
