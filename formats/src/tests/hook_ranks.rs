//! The order that `rank` gives to a sender's events within one second.

use crate::hook::{Definition, Item, Request, preview};
use crate::presets::Files;
use serde_json::{Value, json};

const SECOND: &str = "2026-03-05T09:30:00Z";
const SECOND_MICROS: i64 = 1_772_703_000_000_000;
const EMAIL: &str = "ann@example.org";
const DOCUMENT: &str = r#"
type: '"app.changed"'
customer: { email: body.email }
time: body.time
rank: body.rank
suppress: { address: body.email, reason: '"unsubscribed"' }
"#;

fn map_event(document: &str, body: &Value) -> Item {
    let request = Request { body: body.to_string().into_bytes(), ..Request::default() };
    let definition = Definition::parse(document).unwrap();
    preview::map_request_by_document("app", &definition, &request).unwrap().items.remove(0)
}

/// Asserts that a preset gives these events increasing times within the first millisecond.
fn assert_ordered(preset: &str, bodies: &[Value]) {
    let (_, files) = Files::built_in().find(|(name, _)| *name == preset).unwrap();
    let mut earliest = SECOND_MICROS;
    for body in bodies {
        let event = map_event(&files.hook, body).event.unwrap();
        let time = event.signal.time.unwrap();
        assert!((earliest..SECOND_MICROS + 1_000).contains(&time), "{time}: {body}");
        assert!(event.notes.is_empty(), "{:?}: {body}", event.notes);
        earliest = time + 1;
    }
}

#[test]
fn a_valid_rank_offsets_a_whole_second_timestamp_and_an_invalid_rank_gets_a_note() {
    for (time, rank, fraction, notes) in [
        (SECOND, json!(9), Some(9), 0),
        (SECOND, json!("2"), Some(2), 0),
        (SECOND, json!(null), Some(0), 0),
        ("2026-03-05T09:30:00.25Z", json!(2), Some(250_000), 0),
        ("", json!(2), None, 0),
        (SECOND, json!(10), Some(0), 1),
        (SECOND, json!(-1), Some(0), 1),
        (SECOND, json!("last"), Some(0), 1),
    ] {
        let body = json!({ "email": EMAIL, "time": time, "rank": rank });
        let item = map_event(DOCUMENT, &body);
        let event = item.event.unwrap();

        let expected = fraction.map(|micros: i64| SECOND_MICROS + micros);
        assert_eq!(event.signal.time, expected, "{body}");
        assert_eq!(item.opt_outs[0].time, expected, "{body}");
        assert_eq!(event.notes.len(), notes, "{body}");
    }
}

#[test]
fn a_hook_that_ranks_events_requires_a_time_mapping() {
    let undated = DOCUMENT.replace("time: body.time\n", "");
    assert!(Definition::parse(&undated).unwrap_err().contains("needs `time`"));
}

#[test]
fn stripe_events_within_one_second_are_ordered_by_their_objects_life_cycle() {
    let event = |kind: &str, status: &str| {
        let status = Some(status).filter(|status| !status.is_empty());
        let object = kind.rsplit('.').nth(1);
        let record = json!({ "object": object, "id": "1", "customer": "cus_1", "status": status });
        json!({ "id": "evt_1", "type": kind, "created": 1_772_703_000, "data": { "object": record } })
    };
    let subscription = [
        event("customer.subscription.created", "incomplete"),
        event("customer.subscription.updated", "incomplete"),
        event("customer.subscription.updated", "active"),
        event("customer.subscription.deleted", "canceled"),
    ];
    assert_ordered("stripe", &subscription);

    let invoice = [
        event("invoice.created", "draft"),
        event("invoice.updated", "draft"),
        event("invoice.finalized", "open"),
        event("invoice.paid", "paid"),
    ];
    assert_ordered("stripe", &invoice);

    let charge = [
        event("charge.pending", "pending"),
        event("charge.succeeded", "succeeded"),
        event("charge.dispute.created", "needs_response"),
        event("charge.dispute.closed", "lost"),
    ];
    assert_ordered("stripe", &charge);

    assert_ordered("stripe", &[event("customer.created", ""), event("customer.updated", "")]);
}

#[test]
fn presets_other_than_stripe_order_their_events_within_one_second() {
    let invoices = ["draft", "sent", "partially_paid", "paid", "void"].map(|status| {
        json!({ "invoice": { "status": status, "customer_id": "1", "last_modified_time": SECOND } })
    });
    assert_ordered("zoho_books", &invoices);

    let messages = ["processed", "deferred", "delivered", "open", "click", "unsubscribe"]
        .map(|event| json!([{ "event": event, "email": EMAIL, "timestamp": 1_772_703_000 }]));
    assert_ordered("sendgrid", &messages);

    let messages = ["Delivery", "Open", "Click", "SpamComplaint"]
        .map(|kind| json!({ "RecordType": kind, "Recipient": EMAIL, "ReceivedAt": SECOND }));
    assert_ordered("postmark", &messages);

    let users = ["created", "name_changed", "deleted"].map(|change| {
        json!({ "type": format!("zen:event-type:user.{change}"), "detail": { "id": "1" }, "time": SECOND })
    });
    assert_ordered("zendesk", &users);

    let changes =
        [("invitee.canceled", true), ("invitee.created", false), ("invitee.canceled", false)];
    let meetings = changes.map(|(event, rescheduled)| {
        json!({ "event": event, "created_at": SECOND, "payload": { "email": EMAIL, "rescheduled": rescheduled } })
    });
    assert_ordered("calendly", &meetings);
}
