//! A scan searches for the start of a period only where histories are long, and otherwise reads and
//! filters them. These histories are long enough for the search.

use super::{
    ORDER_TYPE, REMINDER_JOURNEY, SHOPPER_COUNT, checkpoint, items_in, offer_goal, orders_in,
    publish_email_journey, read_page, read_requested_page, shopper, table_request, trade,
};
use crate::engine::Engine;
use crate::generators::audiences::oracle::{DAY, HOUR};
use crate::past::perform;
use crate::periods::{click_any_email, deliver_pending_emails};
use crate::random::Random;
use crate::script::{self, Step, WORKSPACE, object};
use serde_json::json;
use sojourn_engine::request::{CustomerInput, Reply};
use sojourn_engine::table::rows::{Row, Rows};
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::{Span, Time};
use sojourn_proto::{stored, v1};
use std::collections::BTreeMap;

const ERASED_SHOPPER: u64 = SHOPPER_COUNT - 1;
const SIGNAL_TYPES: [&str; 7] =
    ["shop.offer", "shop.offer", ORDER_TYPE, ORDER_TYPE, "shop.news", "shop.cart", "app.view"];

/// Shows that the comparisons of goal tables were not trivial.
#[derive(Debug, Default)]
struct GoalCoverage {
    bounded_records: u64,
    whole_records: u64,
    skipped_orders: usize,
    entries_before_bound: usize,
}

/// The rows of one execution in a goal table.
#[derive(Debug, Default, PartialEq)]
struct GoalExecution {
    /// The event time and arrival time of the entry.
    entry: Option<(i64, i64)>,
    /// When it ended, and whether a merge ended it.
    endings: Vec<(i64, bool)>,
}

struct Shop {
    engine: Engine,
    seed: u64,
    random: Random,
    signal_count: usize,
    /// Random signals come from the shoppers below this number.
    active_shoppers: u64,
}

impl Shop {
    /// A shop with ten weeks of history.
    fn open(seed: u64) -> Shop {
        let mut engine = Engine::start();
        perform(&mut engine, &Step::Publish("reminder", REMINDER_JOURNEY.to_owned()));
        perform(&mut engine, &publish_email_journey("news"));
        trade(&mut engine, 0..10);
        Shop { engine, seed, random: Random(seed), signal_count: 0, active_shoppers: SHOPPER_COUNT }
    }

    fn seconds_ago(&self, seconds: i64) -> Time {
        self.engine.now().plus(Span::from_seconds(-seconds))
    }

    fn send(&mut self, number: u64, kind: &str, age: i64, is_imported: bool) {
        self.signal_count += 1;
        let signal = Signal {
            time: Some(self.seconds_ago(age)),
            history: is_imported,
            data: object(json!({ "total": self.signal_count })),
            attributes: object(json!({ "email": format!("{number}@example.org") })),
            ..script::signal(&format!("signal-{}", self.signal_count), kind, &shopper(number))
        };
        let reply = self.engine.send(&signal, is_imported.then_some(v1::History::Last));
        assert!(matches!(reply, Reply::Receipt(_)), "seed {}: {signal:?} got {reply:?}", self.seed);
    }

    fn wait(&self, seconds: i64) {
        self.engine.advance(self.engine.now().plus(Span::from_seconds(seconds)));
    }

    /// Sends live, late and imported signals, with deliveries, clicks and checkpoints in between.
    fn send_random_signals(&mut self, count: usize) {
        for _ in 0..count {
            let number = self.random.below(self.active_shoppers as usize) as u64;
            let kind = self.random.pick(&SIGNAL_TYPES);
            let is_imported = self.random.one_in(6);
            let ages = if is_imported { [HOUR, 2 * DAY, 40 * DAY] } else { [0, 0, 3 * DAY] };
            let age = self.random.pick(&ages);
            self.send(number, kind, age, is_imported);

            let pause = self.random.pick(&[1, 2, 5, 12]) * HOUR;
            self.wait(pause);
            if self.random.one_in(2) {
                for record in self.engine.records() {
                    deliver_pending_emails(&self.engine, &record);
                }
            }
            if self.random.one_in(8) {
                let record = self.engine.customer(&shopper(number)).expect("a customer");
                click_any_email(&self.engine, &record, &mut self.random);
            }
            if self.random.one_in(10) {
                checkpoint(&self.engine);
            }
        }
    }

    fn merge(&mut self, from: u64, into: u64) {
        perform(&mut self.engine, &Step::Merge { from: shopper(from), into: shopper(into) });
        self.wait(HOUR);
    }

    fn erase_last_shopper(&mut self) {
        let key = shopper(ERASED_SHOPPER);
        let record = self.engine.customer(&key).expect("a customer");
        let request = stored::EraseRecord {
            record: record.id().to_string(),
            at: self.engine.now().0,
            ..Default::default()
        };
        let reply = self.engine.submit(&key, CustomerInput::Erase(Box::new(request)));
        self.active_shoppers = ERASED_SHOPPER;

        let table = read_page(&self.engine, None, None).table.expect("rows");
        let hash = customer_hash(WORKSPACE, &key);
        assert!(!table.hashes.contains(&hash), "seed {}: the erasure got {reply:?}", self.seed);
    }

    /// The hashes of each customer's records.
    fn customer_hashes(&self) -> Vec<Vec<u64>> {
        let mut customers = Vec::new();
        for record in self.engine.records() {
            if record.pointer().is_none() && record.erased_at.is_none() {
                let keys = record.customer.owned_identifiers();
                customers.push(Vec::from_iter(keys.map(|key| customer_hash(WORKSPACE, key))));
            }
        }
        customers
    }

    /// Returns a table, and how many stored records it took to read it.
    fn read(&self, wanted: &v1::TableRequest) -> (v1::ShardTraces, u64) {
        let history = &self.engine.shard.context.history;
        let before = history.scanned_record_count();
        let page = read_requested_page(&self.engine, wanted);
        (page, history.scanned_record_count() - before)
    }

    fn compare_period_tables(&self) {
        let (whole, whole_records) = self.read(&table_request(None, None));
        let whole_items = items_in(&whole);
        for period in [HOUR, DAY, 3 * DAY, 9 * DAY, 20 * DAY] {
            let since = self.seconds_ago(period).0;
            let context = format!("seed {}, {period}s before {}", self.seed, self.engine.now());
            let request = table_request(Some(since), None);
            let (with_repeats, _) = self.read(&request);
            let (bounded, bounded_records) =
                self.read(&v1::TableRequest { repeatable_types: Vec::new(), ..request });

            // Without the search, a bounded table reads every record at least once. A longer period
            // may read as many with it, because it looks further back for the origins of emails.
            assert!(
                period > 3 * DAY || bounded_records < whole_records,
                "{context}: read {bounded_records} of {whole_records} records"
            );

            for page in [&bounded, &with_repeats] {
                let items = items_in(page);
                let [found, expected] = [&items, &whole_items].map(|table| {
                    Vec::from_iter(table.iter().filter(|(_, item)| item.time >= Some(since)))
                });
                assert_eq!(found, expected, "{context}");
            }

            for hashes in self.customer_hashes() {
                let orders = orders_in(&whole, &hashes);
                if orders.iter().any(|(time, _)| *time >= since) {
                    assert_eq!(orders_in(&with_repeats, &hashes), orders, "{context}");
                }
            }
        }
    }

    fn compare_goal_tables(&self, since: i64, coverage: &mut GoalCoverage) {
        let context = format!("seed {}, at {}", self.seed, self.engine.now());
        let (whole, whole_records) = self.read(&table_request(None, Some(offer_goal())));
        let request = table_request(Some(since), Some(offer_goal()));
        let (with_repeats, _) = self.read(&request);
        let (bounded, bounded_records) =
            self.read(&v1::TableRequest { repeatable_types: Vec::new(), ..request });
        coverage.whole_records += whole_records;
        coverage.bounded_records += bounded_records;

        for hashes in self.customer_hashes() {
            let executions = executions_in(&whole, &hashes);
            for page in [&bounded, &with_repeats] {
                assert_eq!(executions_in(page, &hashes), executions, "{context}");
            }

            // With `once_per`, any earlier order may show that a later one is a repeat.
            let mut expected = orders_in(&whole, &hashes);
            assert_eq!(orders_in(&with_repeats, &hashes), expected, "{context}");

            // Otherwise an order before the bound matters only if a late entry precedes it.
            let entries = executions.values().filter_map(|execution| execution.entry);
            let start = entries.map(|(time, _)| time).fold(since, i64::min);
            let mut found = orders_in(&bounded, &hashes);
            coverage.skipped_orders += expected.len().saturating_sub(found.len());
            coverage.entries_before_bound += usize::from(start < since);
            found.retain(|(time, _)| *time >= start);
            expected.retain(|(time, _)| *time >= start);
            assert_eq!(found, expected, "{context}");
        }
    }

    fn compare_tables(&self, goal_since: i64, coverage: &mut GoalCoverage) {
        self.compare_period_tables();
        self.compare_goal_tables(goal_since, coverage);
    }
}

/// The executions in some records of a goal table, by ID. Imported ones have no entry and do not
/// count.
fn executions_in(page: &v1::ShardTraces, hashes: &[u64]) -> BTreeMap<String, GoalExecution> {
    let table = page.table.as_ref().expect("rows");
    let records = table.hashes.iter().zip(&table.rows).filter(|(hash, _)| hashes.contains(hash));
    let mut executions: BTreeMap<String, GoalExecution> = BTreeMap::new();
    let mut arrival = 0;
    for row in records.flat_map(|(_, rows)| Rows(rows)) {
        match row {
            Row::Arrival(time) => arrival = time,
            Row::Execution { id, time, .. } => {
                executions.entry(id.to_string()).or_default().entry = Some((time, arrival));
            }
            Row::Ended { id, is_merged } => {
                executions.entry(id.to_string()).or_default().endings.push((arrival, is_merged));
            }
            _ => {}
        }
    }
    executions.retain(|_, execution| execution.entry.is_some());
    executions
}

#[test]
#[ignore = "slow"]
fn tables_that_search_long_histories_equal_a_full_scan_after_merges_imports_and_an_erasure() {
    let mut coverage = GoalCoverage::default();
    // Each history has over a thousand decisions, which is too many to shrink or to run every seed.
    for seed in crate::seeds().step_by(6) {
        let mut shop = Shop::open(seed);
        shop.send_random_signals(50);
        shop.merge(0, 1);
        shop.send_random_signals(50);

        // A goal's table starts a day before its journey was published.
        let goal_since = shop.seconds_ago(DAY).0;
        perform(&mut shop.engine, &publish_email_journey("offer"));
        for number in [2, 4] {
            shop.send(number, "shop.offer", 9 * DAY, false);
        }
        shop.send_random_signals(50);
        shop.compare_tables(goal_since, &mut coverage);

        shop.merge(2, 3);
        shop.send_random_signals(30);
        shop.compare_tables(goal_since, &mut coverage);

        shop.erase_last_shopper();
        shop.compare_tables(goal_since, &mut coverage);

        // The erased shopper returns as a new customer.
        shop.wait(DAY);
        shop.send(ERASED_SHOPPER, "shop.offer", 0, false);
        shop.merge(3, 5);
        shop.send_random_signals(30);
        checkpoint(&shop.engine);
        shop.compare_tables(goal_since, &mut coverage);
    }

    assert!(coverage.bounded_records < coverage.whole_records, "{coverage:?}");
    assert!(coverage.skipped_orders > 0, "{coverage:?}");
    assert!(coverage.entries_before_bound > 0, "{coverage:?}");
}
