title: Postmark
steps:
  - >-
    In Postmark, open your server’s inbound stream and then Settings. Enter this URL as the inbound webhook, and copy the inbound
    address.
  - >-
    Sojourn keeps only subjects, so people need their own copy. Choose the mailbox in which your team reads replies, such as
    hello@example.com, and have it forward a copy of each email to the inbound address.
  - >-
    In Sojourn, enter that mailbox as Reply to under Settings → Brand, or in each email. Then send yourself an email from a
    journey, and reply to it.
events:
  - { name: Reply, type: email.replied, purpose: Shows that a customer has answered an email, rare: true }
