title: Mailgun
steps:
  - >-
    Give one of your Mailgun domains its MX records, so that it can receive email.
  - >-
    Sojourn keeps only subjects, so people need their own copy. In Mailgun, open Receiving, and create a route that forwards both
    to this URL and to your team’s mailbox. Have it match an address at that domain, such as hello@mg.example.com.
  - >-
    In Sojourn, enter that address as Reply to under Settings → Brand, or in each email. Then send yourself an email from a
    journey, and reply to it.
secret:
  label: HTTP webhook signing key
  help: Copy it from the API Security page of your Mailgun account. It is not an API key.
events:
  - { name: Reply, type: email.replied, purpose: Shows that a customer has answered an email, rare: true }
