title: Postmark
description: Suppress addresses that bounce, complain or unsubscribe, and react to deliveries.
settings:
  - { name: common_signals, default: "", description: Set it to true to also raise email.bounced and email.complained }
  - { name: suppress_after, default: "", description: "Suppress an address after this many soft bounces in a row, such as 3" }
credentials:
  webhook_secret: A user name and password of your choice, written as USER:PASSWORD
setup: >-
  Add a webhook to each message stream, with at least the events Bounce, Spam Complaint and Subscription Change. Enter the
  user name and password as its Basic auth credentials.
  Use a transactional stream as your default relay. Marketing email needs a broadcast stream, so add that as a named relay for
  broadcasts and journey emails. Never send receipts through a broadcast stream, which drops email to unsubscribed readers.
