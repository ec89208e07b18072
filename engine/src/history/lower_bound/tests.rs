use super::*;
use crate::history::scan::Scan;
use crate::history::{HistoryBuffer, Record, SimulatedDisk};
use prost::Message;
use sojourn_proto::stored::{self, cause::Cause};
use sojourn_proto::v1;
use std::sync::Arc;

const SHARD: u16 = 3;
const CUSTOMER: u64 = 7;

fn decision(cause: Cause, at: i64, occurred: i64) -> stored::Decision {
    let cause = Some(stored::Cause { cause: Some(cause) });
    stored::Decision { at, occurred, cause, ..Default::default() }
}

fn live_decision(at: i64, occurred: i64) -> stored::Decision {
    decision(Cause::Signal(v1::Signal::default()), at, occurred)
}

fn imported_decision(at: i64, occurred: i64) -> stored::Decision {
    let signal = v1::Signal { history: v1::History::More.into(), ..Default::default() };
    decision(Cause::Signal(signal), at, occurred)
}

fn time_repair(at: i64) -> stored::Decision {
    let change = stored::CustomerChange { rewind_to: Some(at), ..Default::default() };
    stored::Decision { change: Some(change), ..decision(Cause::Sweep(Default::default()), at, at) }
}

fn with_event(decision: stored::Decision, imported_at: Option<i64>) -> stored::Decision {
    let events = vec![v1::Event::default()];
    let part = stored::Part { events, at: imported_at, ..Default::default() };
    stored::Decision { parts: vec![part], ..decision }
}

/// Writes a checkpoint with one log entry for each customer and decision.
fn write_checkpoint(store: &Store, decisions: impl IntoIterator<Item = (u64, stored::Decision)>) {
    let mut index = store.history_mark(SHARD).unwrap().map_or(0, |mark| mark.up_to);
    let mut buffer = HistoryBuffer::default();
    for (customer, decision) in decisions {
        index += 1;
        let bytes = decision.encode_to_vec().into();
        buffer.push(customer, Record { index, sub: 0, bytes }, None);
    }
    let mark = stored::HistoryMark { up_to: index, ..Default::default() };
    store.write_checkpoint(SHARD, 0, &buffer.take_for_checkpoint(), &mark).unwrap();
}

fn first_index(store: &Store, since: i64) -> Option<u64> {
    store.find_period_start(SHARD, CUSTOMER, Time(since)).unwrap().map(|start| start.index)
}

#[test]
fn a_decisions_age_uses_event_time_if_imported_and_arrival_time_if_live() {
    let timer = || decision(Cause::Timer(Default::default()), 200, 50);
    for (decision, expected) in [
        (live_decision(99, 99), true),
        (live_decision(100, 100), false),
        (live_decision(200, 50), false),
        (imported_decision(200, 99), true),
        (imported_decision(200, 100), false),
        (with_event(imported_decision(200, 50), Some(50)), true),
        (with_event(imported_decision(200, 50), Some(100)), false),
        (with_event(imported_decision(200, 50), None), false),
        (with_event(timer(), Some(50)), true),
        (with_event(timer(), None), false),
    ] {
        let found = is_decision_older_than(&decision.encode_to_vec(), Time(100));
        assert_eq!(found.unwrap(), expected, "{decision:?}");
    }
}

#[test]
fn the_lower_bound_includes_recent_decisions_written_before_an_import_of_old_signals() {
    let store = Store::in_memory(Arc::default()).unwrap();
    write_checkpoint(
        &store,
        [(CUSTOMER, live_decision(10, 10)), (CUSTOMER, live_decision(110, 110))],
    );
    write_checkpoint(&store, [(CUSTOMER, imported_decision(200, 20))]);
    write_checkpoint(
        &store,
        [(CUSTOMER, imported_decision(200, 30)), (CUSTOMER, imported_decision(200, 150))],
    );

    let found = [10, 100, 150, 151].map(|since| first_index(&store, since));
    assert_eq!(found, [Some(1), Some(2), Some(5), None]);
}

#[test]
fn a_shard_with_a_time_repair_is_read_from_the_start_even_after_a_restart() {
    let disk: Arc<SimulatedDisk> = Arc::default();
    let store = Store::in_memory(disk.clone()).unwrap();
    for decision in [live_decision(900, 900), time_repair(20), live_decision(30, 30)] {
        write_checkpoint(&store, [(CUSTOMER, decision)]);
    }

    assert_eq!(first_index(&store, 100), Some(0));
    assert_eq!(first_index(&Store::in_memory(disk).unwrap(), 100), Some(0));
}

#[test]
fn history_from_an_earlier_release_is_checked_for_time_order_before_reads_skip_any() {
    let disk: Arc<SimulatedDisk> = Arc::default();
    let store = Store::in_memory(disk.clone()).unwrap();
    write_checkpoint(&store, (0..1_500).map(|customer| (customer, live_decision(10, 10))));
    // An earlier release advances the mark, but not the note about time order.
    let mark = stored::HistoryMark { up_to: 2_000, ..Default::default() };
    let mut batch = store.db.batch();
    batch.insert(&store.marks, SHARD.to_be_bytes(), mark.encode_to_vec());
    batch.commit().unwrap();

    let upgraded = Store::in_memory(disk.clone()).unwrap();
    assert_eq!(first_index(&upgraded, 100), Some(0), "the check takes two steps");
    assert_eq!(first_index(&upgraded, 100), None);

    write_checkpoint(&upgraded, [(CUSTOMER, live_decision(20, 20))]);
    assert_eq!(first_index(&Store::in_memory(disk).unwrap(), 100), None);
}

#[test]
fn a_scan_of_long_histories_skips_old_values_but_visits_every_recent_one() {
    let store = Store::in_memory(Arc::default()).unwrap();
    // Customers with odd hashes are inactive after the time 90.
    for at in 1..=100 {
        let active = (0..20).filter(|customer| at <= 90 || customer % 2 == 0);
        write_checkpoint(&store, active.map(|customer| (customer, live_decision(at, at))));
    }

    let mut scan = store.scan(SHARD);
    let mut old_visits = 0;
    for customer in 0..20 {
        let mut recent = Vec::new();
        let visited = scan.visit_records(customer, Some(Time(98)), |record| {
            match stored::Decision::decode(record.decision).unwrap().at {
                at @ 98.. => recent.push(at),
                _ => old_visits += 1,
            }
            Ok::<(), HistoryError>(())
        });
        visited.unwrap();
        assert_eq!(recent, if customer % 2 == 0 { vec![98, 99, 100] } else { Vec::new() });
    }
    assert!(old_visits < 300, "{old_visits} of 1,870 old decisions were visited");
}

/// The times of the decisions that a scan visits.
fn visited_times(scan: &mut Scan<'_>, customer: u64, since: Option<i64>) -> Vec<i64> {
    let mut times = Vec::new();
    let visited = scan.visit_records(customer, since.map(Time), |record| {
        times.push(stored::Decision::decode(record.decision).unwrap().at);
        Ok::<(), HistoryError>(())
    });
    visited.unwrap();
    times
}

#[test]
fn a_scan_visits_exactly_the_period_whether_or_not_the_search_keeps_its_values() {
    let store = Store::in_memory(Arc::default()).unwrap();
    // The last five decisions are so large that a search keeps only three.
    let large = v1::Signal { id: "x".repeat(MAX_KEPT_BYTES / 4), ..Default::default() };
    for at in 1..=100 {
        let signal = if at > 95 { large.clone() } else { v1::Signal::default() };
        let decided = decision(Cause::Signal(signal), at, at);
        write_checkpoint(&store, (0..5).map(|customer| (customer, decided.clone())));
    }
    for (since, kept) in [(99, Some(2)), (98, Some(3)), (97, None)] {
        let period = store.find_period(SHARD, 0, Time(since)).unwrap().unwrap();
        assert_eq!(period.values.map(|values| values.len()), kept, "since {since}");
    }

    let mut scan = store.scan(SHARD);
    // The scan reads two histories in full, to learn that they are long.
    for customer in 0..2 {
        assert_eq!(visited_times(&mut scan, customer, Some(99)).len(), 100);
    }
    for (customer, since) in [(2, Some(98)), (2, None), (3, Some(97)), (3, Some(99)), (4, None)] {
        let before = store.scanned_record_count();
        let expected = Vec::from_iter(since.unwrap_or(1)..=100);
        assert_eq!(visited_times(&mut scan, customer, since), expected, "{customer} {since:?}");
        assert_eq!(store.scanned_record_count() - before, expected.len() as u64);
    }
}
