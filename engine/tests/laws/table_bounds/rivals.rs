//! A goal table keeps another journey's email only if it may take the credit for a goal signal.

use super::{ORDER_TYPE, offer_goal, publish_email_journey, read_page, sent_emails, shopper};
use crate::engine::Engine;
use crate::generators::audiences::oracle::{DAY, HOUR};
use crate::past::perform;
use crate::periods::deliver_pending_emails;
use crate::script::{self, Step, object};
use serde_json::json;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::{Span, Time};
use sojourn_proto::v1;

fn start_engine() -> Engine {
    let mut engine = Engine::start();
    for name in ["offer", "news"] {
        perform(&mut engine, &publish_email_journey(name));
    }
    engine
}

fn hours_from_start(hours: i64) -> Time {
    script::start().plus(Span::from_seconds(hours * HOUR))
}

fn send_at(engine: &mut Engine, hour: i64, kind: &str, number: u64) {
    engine.advance(hours_from_start(hour));
    let attributes = object(json!({ "email": format!("{number}@example.org") }));
    let signal = script::signal(&format!("{kind}-{hour}"), kind, &shopper(number));
    perform(engine, &Step::Send(Signal { attributes, ..signal }));
}

/// Has a journey send its email at 02:00 on this day.
fn email_on(engine: &mut Engine, day: i64, journey: &str, number: u64) {
    send_at(engine, 24 * day, &format!("shop.{journey}"), number);
    engine.advance(hours_from_start(24 * day + 2));
    engine.records().iter().for_each(|record| deliver_pending_emails(engine, record));
}

/// The journey and day of each email in a table.
fn list_emails(engine: &Engine, goal: Option<v1::TableGoal>) -> Vec<String> {
    let page = read_page(engine, None, goal);
    let hashes = &page.table.as_ref().expect("rows").hashes;
    let describe = |email: &v1::MessageEvent| {
        let day = (email.time - script::start().0) / Span::from_seconds(DAY).0;
        format!("{} {day}", email.journey)
    };
    sent_emails(&page, hashes).iter().map(describe).collect()
}

#[test]
fn a_goal_table_keeps_only_the_newsletters_between_an_offer_and_an_order_within_a_week() {
    let mut engine = start_engine();
    email_on(&mut engine, 0, "news", 0);
    email_on(&mut engine, 2, "offer", 0);
    email_on(&mut engine, 4, "news", 0);
    // This order comes an hour before the offer's week ends.
    send_at(&mut engine, 24 * 9 + 1, ORDER_TYPE, 0);
    email_on(&mut engine, 10, "news", 0);

    email_on(&mut engine, 12, "offer", 0);
    email_on(&mut engine, 14, "news", 0);
    // This one comes an hour too late.
    send_at(&mut engine, 24 * 19 + 3, ORDER_TYPE, 0);

    email_on(&mut engine, 20, "offer", 0);
    email_on(&mut engine, 22, "news", 0);

    assert_eq!(list_emails(&engine, None).len(), 8);
    let kept = list_emails(&engine, Some(offer_goal()));
    assert_eq!(kept, ["offer 2", "news 4", "offer 12", "offer 20"]);
}

#[test]
fn a_goal_table_keeps_a_newsletter_that_follows_an_offer_to_a_merged_record() {
    for (from, into) in [(0, 1), (1, 0)] {
        let mut engine = start_engine();
        email_on(&mut engine, 0, "offer", 0);
        email_on(&mut engine, 2, "news", 1);
        engine.advance(hours_from_start(24 * 4));
        perform(&mut engine, &Step::Merge { from: shopper(from), into: shopper(into) });
        send_at(&mut engine, 24 * 5, ORDER_TYPE, 0);

        let kept = list_emails(&engine, Some(offer_goal()));
        assert_eq!(kept, ["offer 0", "news 2"], "after merging {from} into {into}");
    }
}
