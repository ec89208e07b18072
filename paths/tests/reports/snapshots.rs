//! The JSON of reports is public, so it must not change by accident, down to key order, nulls and
//! number formats.
//!
//! In snapshots.txt, a `query` line is followed by a line for each report, with its name and its
//! JSON. A long report is stored as a hash.

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use sojourn_paths::report::{self, key};
use sojourn_paths::{Event, Log, LogBuilder, Query};
use std::collections::BTreeSet;

/// The longest report that is stored in full, in bytes.
const MAX_STORED_REPORT_BYTES: usize = 1_000;

const PATHS: [&[&str]; 5] = [
    &["ad", "visit", "cart", "paid"],
    &["mail", "visit", "visit"],
    &["ad", "mail", "cart", "paid", "paid"],
    &["visit"],
    &["mail", "cart"],
];

/// Has enough customers for significance tests, and enough days and amounts for axes to have a
/// remainder.
fn log(query: &Query) -> Log {
    let has_starts = query.start_key.is_some();
    let mut log = if has_starts { LogBuilder::with_start_times() } else { LogBuilder::default() };
    log.declare_event_properties(query.variables.keys().cloned());
    for (number, path) in (0..130_i64).zip(PATHS.iter().cycle()) {
        let case = format!("c{number}");
        let amount = match number % 11 {
            0 => "none".to_owned(),
            _ => format!("{number}.5"),
        };
        for (at, activity) in (0..).zip(*path) {
            let second = 1_700_000_000 + number * 4 * 86_400 + at * (number % 7 + 1) * 18_001;
            let time = second * 1_000_000;
            let start = has_starts.then_some((second - number % 4 * 14_400) * 1_000_000);
            let event = Event { case: &case, activity, time, start };
            log.add(&event).expect("no reserved name");
            if !query.variables.is_empty() {
                log.set_event_value(&case, time, 0, &amount);
            }
        }
    }
    log.build()
}

/// Calls `check` with the name, the current JSON and the snapshot of each report.
fn for_each_snapshot(mut check: impl FnMut(&'static str, Value, &str)) {
    let mut query = Query::default();
    for line in include_str!("snapshots.txt").lines() {
        match line.split_once(' ').expect(line) {
            ("query", text) => query = serde_json::from_str(text).expect(line),
            (name, snapshot) => {
                check(name, report::compute(name, &log(&query), &query).expect(name), snapshot)
            }
        }
    }
}

#[test]
fn reports_match_their_snapshots() {
    let mut covered = BTreeSet::new();
    for_each_snapshot(|name, report, snapshot| {
        let text = report.to_string();
        let found = match text.len() {
            ..=MAX_STORED_REPORT_BYTES => text.clone(),
            _ => format!("sha256:{}", hex::encode(Sha256::digest(&text))),
        };
        assert_eq!(found, snapshot, "the report {name} is now {text}");
        covered.insert(name);
    });
    assert_eq!(covered, BTreeSet::from(report::REPORT_NAMES));
}

#[test]
fn the_reports_of_dashboards_and_commands_can_be_read_back() {
    for_each_snapshot(|name, report, _| {
        let reports = match name {
            "all" => report,
            name => json!({ name: report }),
        };
        macro_rules! read {
            ($($key:ident)*) => {$(
                if reports.get(key::$key.name()).is_some() {
                    assert_eq!(key::$key.read(&reports).err().map(|error| error.to_string()), None);
                }
            )*};
        }
        read!(SUMMARY ACTIVITIES DFG VARIANTS THROUGHPUT FUNNEL DROPOFF BOTTLENECKS COHORTS);
        read!(CONFORMANCE COMPARE DRIFT PIVOT ATTRIBUTION CASES WARNINGS RETENTION IN_PROGRESS);
    });
}

#[test]
fn parsing_a_report_fails_on_a_missing_key_and_ignores_an_unknown_one() {
    let error = |reports: Value| key::CASES.read(&reports).unwrap_err().to_string();
    assert_eq!(error(json!({})), "the report cases is missing");
    assert_eq!(
        error(json!({ "cases": { "count": 3, "cases": [] } })),
        "the report cases has an unexpected format: missing field `total`"
    );
    let newer = json!({ "cases": { "total": 3, "customers": 2, "cases": [], "added": true } });
    assert_eq!(key::CASES.read(&newer).unwrap().total, 3);
}
