title: Mailgun
description: Suppress addresses that bounce, complain or unsubscribe, and react to deliveries.
settings:
  - { name: common_signals, default: "", description: Set it to true to also raise email.bounced and email.complained }
  - { name: suppress_after, default: "", description: "Suppress an address after this many soft bounces in a row, such as 3" }
credentials:
  webhook_secret: The account's HTTP webhook signing key, which is not an API key
setup: >-
  Add the URL as a webhook of each sending domain, for at least permanent failures, spam complaints and unsubscribes.
