caps:
  - { of: sms, at_most: 1, within: 1d }
