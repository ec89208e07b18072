title: Amazon SES
description: Suppress addresses that bounce, complain or unsubscribe, and react to deliveries.
settings:
  - name: topic
    description: The ARN of the SNS topic that SES publishes to, which starts with arn:aws:sns
    example: arn:aws:sns:eu-west-1:123456789012:mail
  - { name: common_signals, default: "", description: Set it to true to also raise email.bounced and email.complained }
  - { name: suppress_after, default: "", description: "Suppress an address after this many soft bounces in a row, such as 3" }
setup: >-
  In SES, send bounces and complaints to the topic, as feedback notifications or through a configuration set. If SES manages
  your subscriptions, publish those events too. In SNS, subscribe the URL to the topic over HTTPS, and leave raw message
  delivery off. Sojourn confirms the subscription.
  By default, SNS retries for only about a minute, so give the subscription a longer delivery policy.
