country: NL
caps:
  - { of: sms, at_most: 1, within: 1d, postpone: true }
topics:
  - { topic: offers, title: Offers }
  - { topic: beta, default: unsubscribed }
