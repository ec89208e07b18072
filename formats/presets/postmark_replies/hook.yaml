# Postmark does not sign its requests, so the URL is the secret.
replies: postmark
