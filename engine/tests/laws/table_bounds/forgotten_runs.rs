//! A goal's table skips the records that can never have entered the journey. A record lists only
//! its latest runs, so after a merge the survivor may list no run of a journey that was entered.

use super::{ORDER_TYPE, offer_goal, read_page, shopper};
use crate::engine::Engine;
use crate::generators::audiences::oracle::DAY;
use crate::past::perform;
use crate::script::{self, Step, WORKSPACE, object};
use serde_json::json;
use sojourn_engine::table::rows::{Row, Rows};
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::limits::MAX_RUNS_PER_CUSTOMER;
use std::sync::Arc;

const OFFER_JOURNEY: &str = "
journey: offer
entry: [{ on: shop.offer }]
stages: [{ stage: made, end: made }]
";

const PARCEL_JOURNEY: &str = "
journey: parcel
entry: [{ on: shop.parcel }]
instance_key: signal.data.parcel
stages: [{ stage: sent, end: sent }]
";

/// No journey listens to these signals, so they are kept only because they have an attribute.
fn send_kept_signal(engine: &mut Engine, id: &str, kind: &str, number: u64) {
    let attributes = object(json!({ "last_signal": id }));
    perform(
        engine,
        &Step::Send(Signal { attributes, ..script::signal(id, kind, &shopper(number)) }),
    );
}

/// Shopper 0 goes through `offer`, and then has enough parcels to push that execution off their
/// record's list. They are merged into shopper 1, who places an order. For comparison, shopper 2 is
/// merged into shopper 3, who also places an order, but neither has entered a journey.
fn merge_and_order() -> Engine {
    let mut engine = Engine::start();
    perform(&mut engine, &Step::Publish("offer", OFFER_JOURNEY.to_owned()));
    perform(&mut engine, &Step::Publish("parcel", PARCEL_JOURNEY.to_owned()));

    perform(&mut engine, &Step::Send(script::signal("offer", "shop.offer", &shopper(0))));
    for parcel in 0..MAX_RUNS_PER_CUSTOMER {
        let signal = script::signal(&format!("parcel-{parcel}"), "shop.parcel", &shopper(0));
        let data = object(json!({ "parcel": parcel.to_string() }));
        perform(&mut engine, &Step::Send(Signal { data, ..signal }));
    }

    for (from, into) in [(0, 1), (2, 3)] {
        for number in [from, into] {
            send_kept_signal(&mut engine, "view", "app.view", number);
        }
        perform(&mut engine, &Step::Merge { from: shopper(from), into: shopper(into) });
        send_kept_signal(&mut engine, "order", ORDER_TYPE, into);
    }
    engine
}

/// Rewrites the survivors' records as a merge left them before level 12, when they did not inherit
/// forgotten runs.
fn make_merges_old(engine: &Engine) {
    let mut state = engine.shard.context.state.lock();
    for survivor in [1, 3] {
        let hash = customer_hash(WORKSPACE, &shopper(survivor));
        let record = &mut state.bucket_mut(hash).expect("a record")[0];
        let customer = Arc::make_mut(&mut record.customer);
        customer.forgotten = 0;
        for link in &mut customer.links.linked {
            link.inherits_forgotten_runs = false;
        }
    }
}

/// The shoppers whose orders are in the table of `offer`'s goal.
fn buyers(engine: &Engine, since: Time) -> Vec<String> {
    let table = read_page(engine, Some(since.0), Some(offer_goal())).table.expect("rows");

    let mut buyers = Vec::new();
    let mut customer = "";
    for row in table.rows.iter().flat_map(|rows| Rows(rows)) {
        match row {
            Row::Customer { name, .. } => customer = name,
            Row::Signal { .. } => buyers.push(customer.to_owned()),
            _ => {}
        }
    }
    buyers.sort();
    buyers
}

#[test]
fn a_goal_table_has_the_orders_of_someone_who_absorbed_a_forgotten_entry() {
    // Nothing tells the two merges apart if they are old.
    for (is_old, expected) in [(true, vec!["shopper-1", "shopper-3"]), (false, vec!["shopper-1"])] {
        let engine = merge_and_order();
        if is_old {
            make_merges_old(&engine);
        }
        assert_eq!(buyers(&engine, script::start()), expected, "old: {is_old}");

        engine.shard.context.state.lock().shrink();
        assert_eq!(buyers(&engine, script::start()), expected, "old: {is_old}, packed");
    }
}

#[test]
fn a_merge_from_well_before_a_goal_tables_period_adds_nobody_to_it() {
    let mut engine = merge_and_order();
    engine.advance(engine.now().plus(Span::from_seconds(2 * DAY)));
    let since = engine.now();

    send_kept_signal(&mut engine, "again", ORDER_TYPE, 3);
    make_merges_old(&engine);
    assert_eq!(buyers(&engine, since), [""; 0]);
    assert_eq!(buyers(&engine, script::start()), ["shopper-1", "shopper-3", "shopper-3"]);
}
