# The signature covers a time and a token, but not the email. Mailgun retries for eight hours.
verify:
  by: hmac-sha256
  given: body.signature
  time: body.timestamp
  over: time + body.token
  tolerance: 12h
replies: mailgun
