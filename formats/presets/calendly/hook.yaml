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
# This block needs feature level 11.
# Rescheduling cancels the old meeting and books the new one at once. Any other cancellation follows its booking.
rank: ['body.event == "invitee.created" ? 1 : null', 'body.payload.rescheduled == true ? 0 : null', 2]

data: body.payload
