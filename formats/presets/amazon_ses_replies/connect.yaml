title: Amazon SES
steps:
  - >-
    Add an MX record that points a subdomain, such as replies.example.com, at the inbound endpoint of your SES region.
  - >-
    In SES, open Email receiving, and add a rule for that subdomain. Choose the action Deliver to Amazon S3 bucket, with your SNS
    topic. The action Publish to Amazon SNS topic also works, but bounces emails over 150 KB.
  - >-
    In SNS, subscribe this URL to the topic, and leave raw message delivery off. Sojourn confirms the subscription. Give it a
    longer delivery policy than the default, which retries for only about a minute.
  - >-
    Sojourn keeps only subjects, so people need their own copy. Choose the mailbox in which your team reads replies, such as
    hello@example.com, and have it forward a copy of each email to any address at the subdomain.
  - >-
    In Sojourn, enter that mailbox as Reply to under Settings → Brand, or in each email. Then send yourself an email from a
    journey, and reply to it.
events:
  - { name: Reply, type: email.replied, purpose: Shows that a customer has answered an email, rare: true }
