//! An event table with a lower bound has the same rows for its period as one of all history, and
//! reads no more as history grows.

mod forgotten_runs;
mod long_histories;

use crate::engine::Engine;
use crate::generators::audiences::oracle::{DAY, HOUR};
use crate::past::perform;
use crate::periods::{deliver_pending_emails, engine_after, events_with_commands};
use crate::script::{self, Step, WORKSPACE, object};
use prost::Message;
use serde_json::json;
use sojourn_engine::table::read_table_page;
use sojourn_engine::table::rows::{Row, Rows};
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::Span;
use sojourn_proto::v1::{self, message_event, table_column};
use std::collections::BTreeMap;

const ORDER_TYPE: &str = "shop.order";
const SHOPPER_COUNT: u64 = 12;

const REMINDER_JOURNEY: &str = r#"
journey: reminder
entry: [{ on: shop.cart }]
reentry: { mode: after_exit }
stages:
  - { stage: open, transitions: [{ to: reminded, after: 5d }] }
  - stage: reminded
    enter: [{ email: { to: "{{ customer.email }}", template: reminder } }]
    transitions: [{ to: lost, after: 1d }]
  - { stage: lost, end: lost }
"#;

/// The rows of one signal, email or execution.
#[derive(Debug, Default, PartialEq)]
struct Item {
    /// When it occurred, was sent or started, if the table says so.
    time: Option<i64>,
    rows: Vec<String>,
}

/// Describes a row with names in place of their numbers, which differ from table to table.
fn describe(row: Row<'_>, names: &[String]) -> String {
    let text = |number: u32| &names[number as usize - 1];
    match row {
        Row::Signal { name, values, .. } => format!("{} {values:?}", text(name)),
        Row::Execution { journey, version, .. } => format!("{} {version}", text(journey)),
        Row::Visit { name, time, is_caused } => format!("{} {time} {is_caused}", text(name)),
        Row::Detail { name, time } => format!("{} {time}", text(name)),
        other => format!("{other:?}"),
    }
}

/// Requests all kinds of rows or, with a goal, only those for it.
fn table_request(since: Option<i64>, goal: Option<v1::TableGoal>) -> v1::TableRequest {
    let total = v1::TableColumn { kind: Some(table_column::Kind::Value("event.total".to_owned())) };
    v1::TableRequest {
        columns: vec![total],
        stages: goal.is_none(),
        messages: goal.is_none(),
        since,
        goal,
        repeatable_types: vec![ORDER_TYPE.to_owned()],
        orders: false,
    }
}

fn read_requested_page(engine: &Engine, wanted: &v1::TableRequest) -> v1::ShardTraces {
    let request = v1::TracesRequest {
        workspace: WORKSPACE.to_owned(),
        paging: Some(v1::TracePaging { links: true, ..Default::default() }),
        ..Default::default()
    };
    read_table_page(&*engine.shard.context, &request, wanted, None).expect("a page")
}

fn read_page(engine: &Engine, since: Option<i64>, goal: Option<v1::TableGoal>) -> v1::ShardTraces {
    read_requested_page(engine, &table_request(since, goal))
}

fn read_table(engine: &Engine, since: Option<i64>) -> BTreeMap<String, Item> {
    items_in(&read_page(engine, since, None))
}

fn items_in(page: &v1::ShardTraces) -> BTreeMap<String, Item> {
    let table = page.table.as_ref().expect("rows");

    let mut items: BTreeMap<String, Item> = BTreeMap::new();
    for (hash, rows) in table.hashes.iter().zip(&table.rows) {
        let mut execution = String::new();
        let mut has_start = false;
        for row in Rows(rows) {
            let (key, time) = match row {
                Row::Customer { .. } | Row::Linked(_) | Row::Constants(_) => continue,
                Row::Signal { time, .. } => (format!("signal {hash} {time}"), Some(time)),
                Row::Message(bytes) => {
                    let event = v1::MessageEvent::decode(bytes).expect("an event");
                    let is_sent = event.kind() == message_event::Kind::Sent;
                    (format!("email {}", event.email), is_sent.then_some(event.time))
                }
                Row::Execution { id, version, .. } => {
                    execution = format!("execution {id}");
                    has_start = version != 0;
                    (execution.clone(), None)
                }
                Row::Visit { time, .. } => (execution.clone(), has_start.then_some(time)),
                _ => (execution.clone(), None),
            };
            let item = items.entry(key).or_default();
            item.time = item.time.or(time);
            item.rows.push(describe(row, &page.types));
        }
    }
    items
}

#[test]
fn a_table_limited_to_a_period_has_all_its_signals_emails_and_executions() {
    let mut skipped = 0;
    crate::check(events_with_commands, |steps| {
        let engine = engine_after(steps);
        let whole = read_table(&engine, None);
        for period in [0, HOUR, DAY, 3 * DAY, 9 * DAY] {
            let since = Some(engine.now().plus(Span::from_seconds(-period)).0);
            let bounded = read_table(&engine, since);
            skipped += whole.len().saturating_sub(bounded.len());

            let [found, expected] = [&bounded, &whole]
                .map(|table| Vec::from_iter(table.iter().filter(|(_, item)| item.time >= since)));
            if found != expected {
                return Err(format!("since {since:?}: {found:#?}\nis not\n{expected:#?}"));
            }
        }
        Ok(())
    });
    assert!(skipped > 0, "the bounded tables left nothing out");
}

/// The time and values of each order in some records.
fn orders_in(page: &v1::ShardTraces, hashes: &[u64]) -> Vec<(i64, String)> {
    let table = page.table.as_ref().expect("rows");
    let mut orders = Vec::new();
    for (hash, rows) in table.hashes.iter().zip(&table.rows) {
        for row in Rows(rows) {
            if let Row::Signal { name, time, values } = row
                && hashes.contains(hash)
                && page.types[name as usize - 1] == ORDER_TYPE
            {
                orders.push((time, format!("{values:?}")));
            }
        }
    }
    orders
}

#[test]
fn a_customer_who_orders_in_the_period_gets_the_earlier_orders_of_all_their_records() {
    let mut added = 0;
    let mut skipped = 0;
    crate::check(events_with_commands, |steps| {
        let engine = engine_after(steps);
        let whole = read_page(&engine, None, None);
        for period in [HOUR, DAY, 3 * DAY, 9 * DAY] {
            let since = engine.now().plus(Span::from_seconds(-period)).0;
            let bounded = read_page(&engine, Some(since), None);

            for record in engine.records().iter().filter(|record| record.pointer().is_none()) {
                let keys = record.customer.owned_identifiers();
                let hashes = Vec::from_iter(keys.map(|key| customer_hash(WORKSPACE, key)));
                let found = orders_in(&bounded, &hashes);
                let expected = orders_in(&whole, &hashes);
                if expected.iter().all(|(time, _)| *time < since) {
                    skipped += expected.len() - found.len();
                } else if found == expected {
                    added += found.iter().filter(|(time, _)| *time < since).count();
                } else {
                    return Err(format!("since {since}: {found:#?}\nis not\n{expected:#?}"));
                }
            }
        }
        Ok(())
    });
    assert!(added > 0 && skipped > 0, "{added} earlier orders were added and {skipped} skipped");
}

fn shopper(number: u64) -> Identifier {
    Identifier::new("user", &format!("shopper-{number}")).expect("an identifier")
}

fn checkpoint(engine: &Engine) {
    let written = engine.run(async { engine.shard.group.checkpoint_now().await });
    written.expect("the group runs").expect("a checkpoint");
}

fn send_to_shoppers(engine: &mut Engine, id: &str, kind: &str) {
    for number in 0..SHOPPER_COUNT {
        let attributes = object(json!({ "email": format!("{number}@example.org") }));
        let signal = Signal { attributes, ..script::signal(id, kind, &shopper(number)) };
        perform(engine, &Step::Send(signal));
    }
}

/// Each week, everyone browses and fills a cart, and gets an email five days later.
fn trade(engine: &mut Engine, weeks: std::ops::Range<u32>) {
    for week in weeks {
        send_to_shoppers(engine, &format!("cart-{week}"), "shop.cart");
        for view in 0..4 {
            send_to_shoppers(engine, &format!("view-{week}-{view}"), "app.view");
        }

        engine.advance(engine.now().plus(Span::from_seconds(5 * DAY + HOUR)));
        for record in engine.records() {
            deliver_pending_emails(engine, &record);
        }
        engine.advance(engine.now().plus(Span::from_seconds(2 * DAY - HOUR)));
        checkpoint(engine);
    }
}

/// Publishes a journey, and enters everyone in it.
fn start_offer(engine: &mut Engine, journey: &'static str) {
    let text = REMINDER_JOURNEY.replace("journey: reminder", &format!("journey: {journey}"));
    perform(engine, &Step::Publish(journey, text.replace("shop.cart", &format!("shop.{journey}"))));
    send_to_shoppers(engine, journey, &format!("shop.{journey}"));
}

/// How many stored records it takes to read the whole table, that of the last four days, and the
/// table for a new journey's goal. The emails of those days come from executions that began earlier.
fn count_scanned_records(engine: &Engine, new_journey: &str) -> [u64; 3] {
    let history = &engine.shard.context.history;
    let since = Some(engine.now().plus(Span::from_seconds(-4 * DAY)).0);
    let goal =
        v1::TableGoal { journey: new_journey.to_owned(), types: vec![ORDER_TYPE.to_owned()] };

    let emails = read_table(engine, since).into_keys().filter(|key| key.starts_with("email"));
    assert_eq!(emails.count() as u64, SHOPPER_COUNT);
    [(None, None), (since, None), (since, Some(goal))].map(|(since, goal)| {
        let before = history.scanned_record_count();
        read_page(engine, since, goal);
        history.scanned_record_count() - before
    })
}

#[test]
fn a_recent_table_reads_little_more_when_history_doubles() {
    let mut engine = Engine::start();
    perform(&mut engine, &Step::Publish("reminder", REMINDER_JOURNEY.to_owned()));
    trade(&mut engine, 0..10);
    start_offer(&mut engine, "spring");
    let young = count_scanned_records(&engine, "spring");

    trade(&mut engine, 10..20);
    start_offer(&mut engine, "summer");
    let old = count_scanned_records(&engine, "summer");

    // A scan reads two histories in full, to learn that they are long.
    let added_per_shopper = (old[0] - young[0]) / SHOPPER_COUNT;
    assert!(added_per_shopper >= 70, "{young:?} {old:?}");
    for table in [1, 2] {
        assert!(young[table] > 0, "{young:?}");
        assert!(old[table] <= young[table] + 3 * added_per_shopper, "{young:?} {old:?}");
    }
}

#[test]
fn a_late_entry_gets_the_older_goal_signals_of_the_customers_other_records() {
    let mut engine = Engine::start();
    perform(&mut engine, &Step::Publish("reminder", REMINDER_JOURNEY.to_owned()));
    // A scan skips older history only where histories are long.
    trade(&mut engine, 0..10);
    let entered_at = engine.now().plus(Span::from_seconds(-HOUR));
    send_to_shoppers(&mut engine, "paid", "shop.paid");
    checkpoint(&engine);

    engine.advance(engine.now().plus(Span::from_seconds(3 * DAY)));
    let since = engine.now().plus(Span::from_seconds(-DAY)).0;
    let text = REMINDER_JOURNEY.replace("journey: reminder", "journey: offer");
    perform(&mut engine, &Step::Publish("offer", text.replace("shop.cart", "shop.offer")));
    for pair in 0..SHOPPER_COUNT / 2 {
        let from = shopper(2 * pair);
        let entry = script::signal(&format!("offer-{pair}"), "shop.offer", &from);
        let mut steps = [
            Step::Send(Signal { time: Some(entered_at), ..entry }),
            Step::Merge { from, into: shopper(2 * pair + 1) },
        ];
        // The order decides which of the two records has the entry.
        if pair >= SHOPPER_COUNT / 4 {
            steps.reverse();
        }
        steps.iter().for_each(|step| perform(&mut engine, step));
    }

    for since in [None, Some(since)] {
        let goal =
            v1::TableGoal { journey: "offer".to_owned(), types: vec!["shop.paid".to_owned()] };
        let table = read_page(&engine, since, Some(goal)).table.expect("rows");
        let rows = table.rows.iter().flat_map(|rows| Rows(rows));
        let payments = rows.filter(|row| matches!(row, Row::Signal { .. })).count();
        assert_eq!(payments as u64, SHOPPER_COUNT, "since {since:?}");
    }
}

/// A journey that sends one email for each signal of type `shop.NAME`.
fn publish_email_journey(name: &'static str) -> Step {
    let text = REMINDER_JOURNEY
        .replace("journey: reminder", &format!("journey: {name}"))
        .replace("shop.cart", &format!("shop.{name}"))
        .replace("after: 5d", "after: 1h");
    Step::Publish(name, text)
}

fn offer_goal() -> v1::TableGoal {
    v1::TableGoal { journey: "offer".to_owned(), types: vec![ORDER_TYPE.to_owned()] }
}
