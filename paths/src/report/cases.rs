//! Lists the cases that match a filter.

use super::statistics::{instant, seconds};
use super::totals::customers;
use crate::log::{Activity, Case, Log};
use serde_json::{Map, Value, json};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::num::NonZeroU32;

/// How many are listed unless the query says it.
const LISTED: usize = 100;

/// The cases with the newest events; those of one time by name.
pub(super) fn report(log: &Log, listed: Option<usize>, part: Option<(u32, NonZeroU32)>) -> Value {
    let listed = listed.unwrap_or(LISTED);
    let mut newest: BTreeMap<(Reverse<i64>, usize), Value> = BTreeMap::new();
    let mut number = 0;
    log.each(|case| {
        if part.is_some_and(|(k, n)| fnv(case.whose.name) % n != k) {
            return;
        }
        number += 1;
        let place = (
            Reverse(case.times.last().copied().unwrap_or_default()),
            number,
        );
        if newest.len() < listed
            || newest
                .last_key_value()
                .is_some_and(|(last, _)| place < *last)
        {
            newest.insert(place, row(log, case));
        }
        if newest.len() > listed {
            newest.pop_last();
        }
    });
    let rows: Vec<Value> = newest.into_values().collect();
    json!({ "total": log.cases(), "customers": customers(log), "cases": rows })
}

/// FNV-1a, which every node and release computes alike.
fn fnv(name: &str) -> u32 {
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    name.bytes().fold(0x811c_9dc5, step)
}

fn row(log: &Log, case: &Case<'_>) -> Value {
    let name = |activity: Option<&Activity>| activity.map(|a| log.name(*a));
    let time = |time: Option<&i64>| time.map(|time| instant(*time));
    let mut row = json!({
        "case": case.whose.name,
        "path": case.path,
        "events": case.times.len(),
        "first": name(case.activities.first()),
        "first_event": time(case.times.first()),
        "last": name(case.activities.last()),
        "last_event": time(case.times.last()),
        "duration_s": seconds(case.duration().into()),
    });
    if !case.whose.identifier.is_empty() {
        row["identifier"] = case.whose.identifier.into();
    }
    let known: Map<String, Value> = log
        .known(case.whose)
        .map(|(name, value)| (name.to_owned(), value.into()))
        .collect();
    if !known.is_empty() {
        row["vars"] = known.into();
    }
    row
}
