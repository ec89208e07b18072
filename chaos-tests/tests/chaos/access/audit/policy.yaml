caps:
  - { of: email, at_most: 3, within: 7d }
topics: [{ topic: news }]
