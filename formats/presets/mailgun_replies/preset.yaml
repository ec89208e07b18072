title: Mailgun replies
description: Let journeys wait for a reply to an email, or stop on one.
credentials:
  webhook_secret: The account's HTTP webhook signing key, which is not an API key
setup: >-
  Have Mailgun send the email that it receives to the URL, and use its receiving address as Reply-To.
