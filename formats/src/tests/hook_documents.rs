//! Decoding, nested lists and records in hook documents.

use crate::hook::{Definition, Request, preview};
use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use serde_json::{Value, json};
use sojourn_journey::language::expr::Expression;

/// Each event as `type identifiers data; notes`, or as `outcome: reason`.
fn map_events(document: &str, body: &Value) -> Vec<String> {
    let request = Request { body: body.to_string().into_bytes(), ..Request::default() };
    let definition = Definition::parse(document).unwrap();
    let items = preview::map_request_by_document("app", &definition, &request).unwrap();
    let each = items.items.into_iter().map(|item| {
        let event = preview::to_previewed_event(item, Ok);
        let Some(signal) = event.signal else {
            return format!("{}: {}", event.outcome, event.message);
        };
        let who: String = signal.identifiers.iter().map(|i| i.value.as_str()).collect();
        let data = String::from_utf8_lossy(&signal.data);
        let text = format!("{} [{who}] {data}; {}", signal.r#type, event.message);
        text.trim_end_matches("; ").to_owned()
    });
    each.collect()
}

#[test]
fn nested_lists_yield_every_event_with_its_enclosing_objects() {
    let document = "
each: { entry: body.entry, change: entry.changes, item: change.value.messages }
type: '\"wa.\" + change.field'
customer: { phone: item.from }
omit: [from]
add: { account: entry.id, absent: entry.nothing }
";
    let change = |from: &[&str]| {
        let messages: Vec<_> = from.iter().map(|from| json!({ "from": from })).collect();
        json!({ "field": "messages", "value": { "messages": messages } })
    };
    let body = json!({ "entry": [
        { "id": "a", "changes": [change(&["1", "2"]), { "value": { "statuses": [] } }, change(&[])] },
        { "id": "b", "changes": [change(&["3"])] },
    ] });
    let expected = [
        r#"wa.messages [1] {"account":"a"}"#,
        r#"wa.messages [2] {"account":"a"}"#,
        "ignored: each.item: there is no value for `change.value.messages`",
        r#"wa.messages [3] {"account":"b"}"#,
    ];
    assert_eq!(map_events(document, &body), expected);
    let missing = "invalid: each.entry: the request has no value for `body.entry`";
    assert_eq!(map_events(document, &json!({})), [missing]);

    let empty_branches =
        json!({ "entry": vec![json!({ "changes": vec![change(&[]); 101] }); 100] });
    let request = Request { body: empty_branches.to_string().into_bytes(), ..Request::default() };
    let refused =
        preview::map_request_by_document("app", &Definition::parse(document).unwrap(), &request);
    assert!(refused.unwrap_err().to_string().contains("at most 10000"));
}

#[test]
fn wrapped_payloads_are_decoded_without_rounding_their_ids() {
    let document = "
each: { message: json(base64(body.message.data)), item: message.users }
type: '\"push\"'
customer: { id: item }
data: { text: message.text }
";
    let inner = r#"{"text":"é???>>>","users":[123456789012345678901234,7]}"#;
    for data in [BASE64_STANDARD.encode(inner), BASE64_URL_SAFE_NO_PAD.encode(inner)] {
        let expected = [
            r#"push [123456789012345678901234] {"text":"é???>>>"}"#,
            r#"push [7] {"text":"é???>>>"}"#,
        ];
        assert_eq!(map_events(document, &json!({ "message": { "data": data } })), expected);
    }

    for (data, why) in [
        (json!("%%"), "`base64` failed: the text is not valid base64"),
        (json!("ew=="), "`json` failed: the text is not valid JSON"),
        (json!(5), "`base64` needs text"),
        (json!(null), "the request has no value"),
    ] {
        let found = map_events(document, &json!({ "message": { "data": data } })).concat();
        assert!(found.starts_with("invalid: ") && found.contains(why), "{found}");
    }

    assert!(Expression::parse("json(signal.data.text)").is_err());
}

#[test]
fn an_event_is_routed_through_a_linked_record_only_without_a_customer_or_with_copy_as() {
    let document = "
each: body
type: item.type
customer: { id: item.user }
data: { n: item.n }
link:
  - { record: order, id: item.placed }
  - { record: deal, id: item.joined, shared: true, removed: item.left }
about:
  - { record: order, id: item.order }
  - { record: deal, id: item.deal, copy_as: '\"contact.\" + item.type' }
";
    let body = json!([
        { "type": "a", "user": "ann", "placed": 17, "order": 3, "joined": 5, "left": true },
        { "type": "b", "order": 17, "placed": 18 },
        { "type": "c", "user": "deal-5", "deal": 5 },
        { "type": "d", "deal": 5 },
        { "type": "e", "order": 0 },
    ]);

    let expected = [
        "a [ann] {}; links order 17; unlinks deal 5",
        "b [] {}; goes to the customer of order 17",
        "c [deal-5] {}; a copy of type contact.c goes to the customer of deal 5",
        "contact.d [] {}; goes to the customer of deal 5",
        "no_customer: the event names no customer: it has no value for `item.user`",
    ];
    assert_eq!(map_events(document, &body), expected);
}

#[test]
fn invalid_nesting_and_record_rules_are_rejected_with_an_explanation() {
    for (part, why) in [
        ("each: { entry: body.a }", "the last is called `item`"),
        ("each: { body: body.a, item: body.b }", "already in use"),
        ("each: { a: b.x, b: body.b, item: b.c }", "unknown name `b`"),
        ("each: { a: body.a, item: item.b }", "unknown name `item`"),
        ("each: item.list", "unknown name `item`"),
        ("about: { record: order, id: item.id }", "no rule of `link` has the record `order`"),
        ("link: { record: '\"order\"', id: item.id }", "a lower-case word"),
    ] {
        let document = format!("{part}\ntype: item.type\ncustomer: {{ id: item.user }}");
        let error = Definition::parse(&document).unwrap_err();
        assert!(error.contains(why), "{part}: {error}");
    }
}
