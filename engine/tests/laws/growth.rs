//! The history that an input reads does not grow with the number of inputs before it.

use crate::engine::Engine;
use crate::past::{customer, perform};
use crate::results::shop::{DAY, Event, Shop, signal};
use crate::script::Step;
use serde_json::json;
use sojourn_engine::convert::signal::signal_to_proto;
use sojourn_engine::request::Reply;
use sojourn_journey::customers::results::CreditRule;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::{Span, Time};
use sojourn_proto::v1;

const COUNT: usize = 200;
/// Reading everything for each input would take `COUNT / 2`.
const MAX_RECORDS_PER_INPUT: u64 = 8;

/// The numbers up to `COUNT`, oldest first and newest first.
fn both_orders() -> [Vec<usize>; 2] {
    [Vec::from_iter(0..COUNT), Vec::from_iter((0..COUNT).rev())]
}

fn assert_reads_little(engine: &Engine, work: impl FnOnce()) {
    let history = &engine.shard.context.history;
    let before = history.read_record_count();
    work();
    let read = history.read_record_count() - before;
    assert!(read <= MAX_RECORDS_PER_INPUT * COUNT as u64, "{COUNT} inputs read {read} records");
}

fn seconds_after(start: Time, seconds: usize) -> Time {
    start.plus(Span::from_seconds(seconds as i64))
}

/// Imports an order as an export's row, and returns whether it was a duplicate.
fn import_order(engine: &Engine, row: usize, order: usize, time: Time) -> bool {
    let data = json!({ "order": order.to_string(), "total": 10 });
    let signal = Signal { time: Some(time), ..signal(1_000 + row, "shop.ordered", 0, data) };
    let field = v1::BackfillField { name: "order".to_owned(), values: vec![order.to_string()] };
    let backfill = v1::Backfill { types: vec![signal.kind.clone()], fields: vec![field] };
    let sent = v1::Signal {
        history: v1::History::More.into(),
        backfill: Some(Box::new(backfill)),
        ..signal_to_proto(&signal)
    };

    match engine.send_as(&signal, sent) {
        Reply::Receipt(receipt) => receipt.duplicate,
        reply => panic!("order {order} got {reply:?}"),
    }
}

#[test]
fn importing_a_wholesalers_orders_reads_their_history_only_a_few_times() {
    for numbers in both_orders() {
        // The customer has clicked an email, and a webhook has brought order 7.
        let mut shop = Shop::open();
        shop.count_purchases("total");
        let live = json!({ "order": "7", "total": 10 });
        shop.perform(&Event::Script(Step::Send(signal(1, "shop.cart", 0, json!({})))));
        shop.perform(&Event::Deliver { is_tracked: true });
        shop.perform(&Event::Click { who: 0, delay: 0 });
        let start = seconds_after(shop.engine.now(), 60);
        shop.engine.advance(start);
        shop.perform(&Event::Script(Step::Send(signal(2, "shop.ordered", 0, live))));
        shop.engine.advance(start.plus(Span::from_seconds(30 * DAY)));

        let engine = &shop.engine;
        assert_reads_little(engine, || {
            for number in numbers {
                let time = seconds_after(start, 60 * number);
                assert_eq!(import_order(engine, number, number, time), number == 7, "{number}");
            }
        });
        assert!(import_order(engine, COUNT, 100, start), "another row for an imported order");

        let record = engine.customer(&customer(0)).expect("a customer");
        let orders = &record.customer.results.as_ref().expect("results").orders;
        let rules = Vec::from_iter(orders.iter().map(|one| Some(one.credit.as_ref()?.rule)));
        assert_eq!(rules, [Some(CreditRule::Click); COUNT]);
    }
}

const PARCEL_JOURNEY: &str = "journey: parcel
entry: [{ on: parcel.announced }]
variables: { place: { from: signal.data.place, on: parcel.scanned } }
stages:
  - { stage: packing, transitions: [{ to: shipped, on: parcel.shipped }] }
  - { stage: shipped, transitions: [{ to: delivered, on: parcel.delivered }] }
  - { stage: delivered, end: converted }";

#[test]
fn a_burst_of_late_signals_reads_the_customers_history_only_a_few_times() {
    for numbers in both_orders() {
        let mut engine = Engine::start();
        perform(&mut engine, &Step::Publish("parcel", PARCEL_JOURNEY.to_owned()));
        let start = engine.now();
        let send = |id: usize, kind: &str, seconds: usize| {
            let time = Some(seconds_after(start, seconds));
            let signal = Signal { time, ..signal(id, kind, 0, json!({ "place": id })) };
            assert!(matches!(engine.send(&signal, None), Reply::Receipt(_)), "{kind} {id}");
        };

        // The delivery overtakes every scan, and the shipment arrives last of all.
        send(1_000, "parcel.announced", 0);
        engine.advance(seconds_after(start, 3_600));
        send(1_001, "parcel.delivered", 3_000);
        assert_reads_little(&engine, || {
            for number in numbers {
                send(number, "parcel.scanned", 10 + 10 * number);
            }
        });
        send(1_002, "parcel.shipped", 5);

        let record = engine.customer(&customer(0)).expect("a customer");
        let outcomes =
            Vec::from_iter(record.customer.runs.iter().map(|run| run.outcome.as_deref()));
        assert_eq!(outcomes, [Some("converted")]);
    }
}
