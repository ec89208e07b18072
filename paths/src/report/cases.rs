//! Lists the cases that match a filter.

use super::statistics::{instant, seconds};
use super::totals::customers;
use super::types::{self, Cases};
use crate::log::{Case, Log};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::num::NonZeroU32;

/// How many are listed unless the query says it.
const LISTED: usize = 100;

/// The cases with the newest events; those of one time by name.
pub(super) fn report(log: &Log, listed: Option<usize>, part: Option<(u32, NonZeroU32)>) -> Cases {
    let listed = listed.unwrap_or(LISTED);
    let mut newest: BTreeMap<(Reverse<i64>, usize), types::Case> = BTreeMap::new();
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
    Cases {
        total: log.cases() as u64,
        customers: customers(log),
        cases: newest.into_values().collect(),
    }
}

/// FNV-1a, which every node and release computes alike.
fn fnv(name: &str) -> u32 {
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    name.bytes().fold(0x811c_9dc5, step)
}

fn row(log: &Log, case: &Case<'_>) -> types::Case {
    let last = case.times.len() - 1;
    let identifier = case.whose.identifier;
    let vars = log.known(case.whose);
    types::Case {
        case: case.whose.name.to_owned(),
        identifier: (!identifier.is_empty()).then(|| identifier.to_owned()),
        path: case.path,
        events: case.times.len() as u64,
        first: log.name(case.activities[0]).to_owned(),
        first_event: instant(case.times[0]),
        last: log.name(case.activities[last]).to_owned(),
        last_event: instant(case.times[last]),
        duration_s: seconds(case.duration().into()),
        vars: vars
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect(),
    }
}
