tests:
  - test: a signal reaches each current account, and its members with the role
    customer: { user: ann }
    steps:
      - { signal: app.joined, member_of: [{ account_id: acme }, { account_id: 7 }, { account_id: former }] }
      - { after: 1m, signal: app.left, member_of: [{ account_id: former, left: true }] }
      - { signal: app.joined, customer: { user: bo }, member_of: [{ account_id: acme, role: admin }] }
      - { signal: app.joined, customer: { user: cy }, member_of: [{ account_id: acme, role: viewer }] }
      # Ann's signal, and one from each of her two accounts.
      - { signal: app.source.connected, expect: { outcome: shared, actions: [signal, signal, signal] } }
      - { customer: { account_id: acme }, expect: { outcome: onboarded } }
      - { customer: { account_id: 7 }, expect: { outcome: onboarded } }
      - { customer: { user: bo }, expect: { outcome: told } }
      # Cy has no execution, not even one that has ended.
      - { signal: app.login, customer: { user: cy }, expect: { receipt: no_match } }

  - test: the signal of a person without accounts is skipped
    customer: { user: ann }
    steps:
      - { signal: app.source.connected, expect: { outcome: alone } }
