title: SendGrid replies
description: Let journeys wait for a reply to an email, or stop on one.
setup: >-
  Have SendGrid send the email that it receives to the URL, and use its receiving address as Reply-To.
