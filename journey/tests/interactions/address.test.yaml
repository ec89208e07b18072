# The newest address wins, however it arrived, and is read again when a message leaves.
identity: { names: [crm_id, email, phone, visitor] }
contact: { quiet: [{ of: [email, sms], from: "21:00", to: "08:00", zone: UTC }] }
tests:
  - test: an edit replaces an identifier
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: old@x.test } }
      - { after: 1h, signal: crm.updated, attributes: { email: new@x.test } }
      - { after: 1h, signal: news.due, expect: { sent: [new@x.test] } }

  - test: an edit replaces the key
    customer: { email: a@x.test }
    steps:
      - signal: news.joined
      - { after: 1h, signal: crm.updated, time: 2020-01-01T00:00:00Z, attributes: { email: new@x.test } }
      - { after: 1h, signal: news.due, expect: { sent: [new@x.test] } }

  - test: a newer identifier replaces an edit
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, attributes: { email: old@x.test } }
      - { after: 1h, signal: news.due, customer: { crm_id: c, email: new@x.test }, expect: { sent: [new@x.test] } }

  - test: an edit that arrives late loses to a newer identifier
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: new@x.test } }
      - { after: 1h, signal: crm.updated, time: 2026-01-01T00:00:00Z, attributes: { email: old@x.test } }
      - { after: 1h, signal: news.due, expect: { sent: [new@x.test] } }

  - test: a tie goes to the attribute
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: id@x.test }, attributes: { email: edit@x.test } }
      - { after: 1h, signal: news.due, expect: { sent: [edit@x.test] } }

  - test: repeating an identifier does not undo an edit
    customer: { crm_id: c, email: old@x.test }
    steps:
      - signal: news.joined
      - { after: 1h, signal: crm.updated, attributes: { email: new@x.test } }
      - { after: 1h, signal: news.due, expect: { sent: [new@x.test] } }

  - test: going back to an earlier identifier is a change
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: one@x.test } }
      - { after: 1h, signal: news.due, customer: { crm_id: c, email: two@x.test }, expect: { sent: [two@x.test] } }
      - { after: 1h, signal: news.due, customer: { crm_id: c, email: one@x.test }, expect: { sent: [one@x.test] } }

  - test: linking the old key to a stronger identifier does not undo an edit
    customer: { email: a@x.test }
    steps:
      - signal: news.joined
      - { after: 1h, signal: crm.updated, attributes: { email: new@x.test } }
      - { after: 1h, signal: news.due, customer: { crm_id: c, email: a@x.test }, expect: { sent: [new@x.test] } }

  - test: an imported address does not replace today's
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: new@x.test } }
      - after: 1h
        history:
          - { signal: crm.updated, time: 2023-01-01T00:00:00Z, customer: { crm_id: c, email: old@x.test } }
          - { signal: crm.updated, time: 2024-01-01T00:00:00Z, attributes: { email: older@x.test } }
      - { after: 1h, signal: news.due, expect: { sent: [new@x.test] } }

  - test: the target of a merge keeps its address, although the duplicate's is newer
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: kept@x.test } }
      - after: 1h
        signal: crm.updated
        customer: { crm_id: d, email: dup@x.test }
        attributes: { email: dup2@x.test }
      - { after: 1h, merge: { crm_id: d } }
      - { after: 1h, signal: news.due, expect: { sent: [kept@x.test] } }
      - { after: 1h, signal: news.due, attributes: { email: new@x.test }, expect: { sent: [new@x.test] } }

  - test: the target keeps its address when the duplicate's key is stronger
    customer: { email: a@x.test }
    steps:
      - signal: news.joined
      - { after: 1h, signal: crm.updated, customer: { crm_id: d, email: dup@x.test }, attributes: { name: Ann } }
      - { after: 1h, merge: { crm_id: d } }
      - { after: 1h, signal: news.due, expect: { sent: [a@x.test] } }

  - test: a target without an address takes the duplicate's
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, attributes: { email: "" } }
      - after: 1h
        signal: crm.updated
        customer: { crm_id: d }
        time: 2025-01-01T00:00:00Z
        attributes: { email: dup@x.test }
      - { after: 1h, merge: { crm_id: d } }
      - { after: 1h, signal: news.due, expect: { sent: [dup@x.test] } }

  - test: placeholders never replace an address
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, attributes: { email: ann@x.test } }
      - { after: 1m, signal: news.due, attributes: { email: n/a }, expect: { sent: [ann@x.test] } }
      - { after: 1m, signal: news.due, attributes: { email: "{{email}}" }, expect: { sent: [ann@x.test] } }
      - { after: 1m, signal: news.due, customer: { crm_id: c, email: "(null)" }, expect: { sent: [ann@x.test] } }
      - { after: 1m, signal: news.due, customer: { crm_id: c, email: "<nil>" }, expect: { sent: [ann@x.test] } }
      - { after: 1m, signal: news.due, customer: { crm_id: c, email: no address }, expect: { sent: [ann@x.test] } }

  - test: a placeholder links nobody
    customer: { phone: "+3120555001" }
    steps:
      - { signal: news.joined, customer: { email: n/a, phone: "+3120555001" }, expect: { receipt: started } }
      - { signal: news.joined, customer: { email: n/a, phone: "+3120555002" }, expect: { receipt: started } }
      - { signal: news.left, customer: { phone: "+3120555002" } }
      - expect: { status: active }

  - test: a hashed email links
    customer: { visitor: v }
    steps:
      - { signal: news.joined, customer: { email: 0c83f57c786a0b4a39efab23731c7ebc, visitor: v } }
      - signal: news.left
        customer: { email: 0c83f57c786a0b4a39efab23731c7ebc, visitor: w }
        expect: { receipt: moved }

  - test: a placeholder alone still works as a key
    customer: { email: walk-in }
    steps:
      - { signal: news.joined, expect: { receipt: started } }
      - { signal: news.left, expect: { receipt: moved } }

  - test: a waiting email goes to the corrected address
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: news.joined
      - { signal: news.due, expect: { sent: [] } }
      - { after: 1h, signal: crm.updated, attributes: { email: new@x.test } }
      - { after: 12h, expect: { sent: [new@x.test] } }

  - test: so does one with a display name
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - { signal: news.joined, attributes: { name: Ann } }
      - signal: card.sent
      - { after: 1h, signal: crm.updated, attributes: { email: new@x.test } }
      - { after: 12h, expect: { sent: ["Ann <new@x.test>"] } }

  - test: a recipient from the signal stays as it was
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: news.joined
      - { signal: gift.sent, data: { friend: bo@x.test } }
      - { after: 1h, signal: crm.updated, attributes: { email: new@x.test } }
      - { after: 12h, expect: { sent: [bo@x.test] } }

  - test: a waiting email to an unlinked address is withdrawn
    start: 2026-01-05T22:00:00Z
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: other@x.test } }
      - signal: news.due
      - { after: 1h, unlink: { email: other@x.test }, expect: { withdrawn: [News] } }
      - { after: 12h, expect: { sent: [] } }

  - test: after an unlink, the earlier address is used again
    start: 2026-01-05T22:00:00Z
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: ann@x.test } }
      - { after: 1h, signal: news.due, customer: { crm_id: c, email: other@x.test } }
      - { after: 1h, unlink: { email: other@x.test } }
      - { after: 12h, expect: { sent: [ann@x.test] } }

  - test: an unlinked address does not win as an attribute either
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: ann@x.test } }
      - after: 1h
        signal: crm.updated
        customer: { crm_id: c, email: other@x.test }
        attributes: { email: other@x.test }
      - { after: 1h, unlink: { email: other@x.test } }
      - { after: 1h, signal: news.due, customer: { crm_id: c, email: other@x.test }, expect: { sent: [ann@x.test] } }

  - test: a waiting email is withdrawn if the address is cleared
    start: 2026-01-05T22:00:00Z
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, attributes: { email: ann@x.test } }
      - signal: news.due
      - { after: 1h, signal: crm.updated, attributes: { email: "" } }
      - { after: 12h, expect: { sent: [] } }

  - test: a waiting call to an unchanged number is made
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - { signal: news.joined, attributes: { phone: "+3120555001" } }
      - { signal: code.due, expect: { sent: [] } }
      - { after: 1h, signal: crm.updated, attributes: { email: new@x.test } }
      - { after: 12h, expect: { sent: [call] } }

  - test: a waiting call to a replaced number is withdrawn
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - { signal: news.joined, attributes: { phone: "+3120555001" } }
      - signal: code.due
      - { after: 1h, signal: crm.updated, attributes: { phone: "+3120555002" }, expect: { withdrawn: [call] } }
      - { after: 12h, expect: { sent: [] } }

  - test: a waiting call to an unlinked number is withdrawn
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - { signal: news.joined, customer: { email: a@x.test, phone: "+3120555001" } }
      - signal: code.due
      - { after: 1h, unlink: { phone: "+3120555001" }, expect: { withdrawn: [call] } }
      - { after: 12h, expect: { sent: [] } }

  - test: a login does not let an older key undo an edit
    customer: { crm_id: c }
    steps:
      - { signal: web.seen, customer: { email: old@x.test }, attributes: { name: Ann } }
      - { after: 1h, signal: news.joined, attributes: { email: new@x.test } }
      - { after: 1h, link: { email: old@x.test } }
      - { after: 1h, signal: news.due, expect: { sent: [new@x.test] } }

  - test: an identifier in another letter case does not undo an edit
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: old@x.test } }
      - { after: 1h, signal: crm.updated, attributes: { email: new@x.test } }
      - { after: 1h, signal: news.due, customer: { crm_id: c, email: Old@X.test }, expect: { sent: [new@x.test] } }

  - test: the duplicate's signals do not undo the choice of a merge
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: kept@x.test } }
      - { after: 1h, signal: crm.updated, customer: { crm_id: d, email: dup@x.test }, attributes: { name: Ann } }
      - { after: 1h, merge: { crm_id: d } }
      - { after: 1h, signal: news.due, customer: { email: dup@x.test, visitor: v }, expect: { sent: [kept@x.test] } }

  - test: repeating an identifier does not undo two edits
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: one@x.test } }
      - { after: 1h, signal: crm.updated, attributes: { email: two@x.test } }
      - { after: 1h, signal: crm.updated, attributes: { email: three@x.test } }
      - { after: 1h, signal: news.due, customer: { crm_id: c, email: one@x.test }, expect: { sent: [three@x.test] } }

  - test: an unlinked attribute in another letter case is not used
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: ann@x.test } }
      - after: 1h
        signal: crm.updated
        customer: { crm_id: c, email: other@x.test }
        attributes: { email: Other@X.test }
      - { after: 1h, unlink: { email: other@x.test } }
      - { after: 1h, signal: news.due, expect: { sent: [ann@x.test] } }

  - test: a newer placeholder on the other record does not replace an address
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, attributes: { email: ann@x.test } }
      - { after: 1h, signal: web.seen, customer: { visitor: v }, attributes: { email: n/a } }
      - { after: 1h, link: { visitor: v } }
      - { after: 1h, signal: news.due, expect: { sent: [ann@x.test] } }

  - test: the email of a completed run follows an edit too
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - signal: news.joined
      - signal: news.due
      - signal: news.left
      - { after: 1h, signal: crm.updated, attributes: { email: new@x.test } }
      - { after: 12h, expect: { sent: [new@x.test] } }

  - test: the email of a completed run follows a merge
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - { signal: news.joined, customer: { email: b@x.test } }
      - { signal: news.due, customer: { email: b@x.test } }
      - { signal: news.left, customer: { email: b@x.test } }
      - { signal: crm.updated, attributes: { name: Ann } }
      - { after: 1h, merge: { email: b@x.test } }
      - { after: 12h, expect: { sent: [a@x.test] } }

  - test: a waiting call is withdrawn if its number is corrected by dropping a digit
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - { signal: news.joined, attributes: { phone: "+31205550011" } }
      - signal: code.due
      - { after: 1h, signal: crm.updated, attributes: { phone: "+3120555001" } }
      - { after: 12h, expect: { sent: [] } }

  - test: clearing an edit does not bring back the address that it corrected
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, customer: { crm_id: c, email: typo@x.test } }
      - { after: 1h, signal: crm.updated, attributes: { email: ann@x.test } }
      - { after: 1h, signal: crm.updated, attributes: { email: "" } }
      - { after: 1h, signal: news.due, expect: { sent: [ann@x.test] } }

  - test: a waiting email to a cleared address with a display name is withdrawn
    start: 2026-01-05T22:00:00Z
    customer: { crm_id: c }
    steps:
      - { signal: news.joined, attributes: { email: ann@x.test, name: Ann } }
      - signal: card.sent
      - { after: 1h, signal: crm.updated, attributes: { email: "" } }
      - { after: 12h, expect: { sent: [] } }

  - test: a waiting call to a cleared number is withdrawn
    start: 2026-01-05T22:00:00Z
    customer: { email: a@x.test }
    steps:
      - { signal: news.joined, attributes: { phone: "+3120555001" } }
      - signal: code.due
      - { after: 1h, signal: crm.updated, attributes: { phone: "" } }
      - { after: 12h, expect: { sent: [] } }
