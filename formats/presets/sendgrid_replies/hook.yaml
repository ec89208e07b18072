# Inbound Parse does not sign its requests by default, so the URL is the secret.
replies: sendgrid
