title: SendGrid
description: Suppress addresses that bounce or complain, and send email from SendGrid templates.
url: https://api.sendgrid.com
settings:
  - { name: from, description: A verified sender address }
  - { name: common_signals, default: "", description: Set it to true to also raise email.bounced and email.complained }
  - { name: suppress_after, default: "", description: "Suppress an address after this many soft bounces in a row, such as 3" }
credentials:
  token: An API key with Mail Send access
  webhook_secret: The verification key of the signed event webhook
setup: >-
  Create a signed event webhook with at least the events `bounce`, `dropped`, `spamreport`, `unsubscribe` and
  `group_unsubscribe`. Then provide its verification key as the credential `webhook_secret`.
