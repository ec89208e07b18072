title: SendGrid
steps:
  - >-
    Add an MX record that points a subdomain, such as replies.example.com, at mx.sendgrid.net.
  - >-
    In SendGrid, open Settings → Inbound Parse, and add that subdomain with this URL. The option for the raw message can be on or
    off.
  - >-
    Sojourn keeps only subjects, so people need their own copy. Choose the mailbox in which your team reads replies, such as
    hello@example.com, and have it forward a copy of each email to any address at the subdomain.
  - >-
    In Sojourn, enter that mailbox as Reply to under Settings → Brand, or in each email. Then send yourself an email from a
    journey, and reply to it.
events:
  - { name: Reply, type: email.replied, purpose: Shows that a customer has answered an email, rare: true }
