verify:
  by: hmac-sha256
  given: pairs["calendly-webhook-signature"].v1
  time: pairs["calendly-webhook-signature"].t
  over: time + "." + raw
type: '"calendly." + body.event'
# An invitee can be marked as a no-show more than once.
id: [body.payload.uri, body.created_at]
customer:
  email: body.payload.email
time: body.created_at
# Rescheduling cancels the old meeting and books the new one at once. Any other cancellation follows its booking.
rank: ['body.event == "invitee.created" ? 1 : null', 'body.payload.rescheduled == true ? 0 : null', 2]
data: body.payload
profile:
  enabled:
    # If profiles is set: - ${profiles}
    - false
  set:
    name: 'body.event == "invitee.created" ? body.payload.name : null'
    first_name: 'body.event == "invitee.created" ? body.payload.first_name : null'
    last_name: 'body.event == "invitee.created" ? body.payload.last_name : null'
    time_zone: 'body.event == "invitee.created" ? body.payload.timezone : null'
  # Later events only repeat what the booking said.
  fill:
    name: body.payload.name
    first_name: body.payload.first_name
    last_name: body.payload.last_name
    time_zone: body.payload.timezone
follow:
  # A host can correct an invitee's address after the booking.
  - record: booking
    id: body.payload.uri
    effect: '{"invitee.created": "take", "invitee.canceled": "close"}[body.event]'
    release_as: calendly.invitee.released
