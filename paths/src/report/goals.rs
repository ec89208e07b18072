//! Conversion and drop-off: which cases reach a goal and when, and where the others end.

use super::Goals;
use super::counts::{Distinct, by_name};
use super::statistics::{share, timings};
use super::types::{Conversion, Dropoff};
use crate::log::Log;
use crate::query::Query;
use std::collections::BTreeMap;

pub(super) fn dropoff(log: &Log, goals: Option<&Goals>) -> BTreeMap<String, Dropoff> {
    #[derive(Clone, Default)]
    struct Found {
        cases: u64,
        ends: u64,
        lost: u64,
    }
    let mut found = vec![Found::default(); log.names().len()];
    let mut distinct = Distinct::new(log);
    log.each(|case| {
        distinct.next_case();
        for activity in case.activities {
            found[*activity as usize].cases += u64::from(distinct.is_new(*activity));
        }
        if let Some(last) = case.activities.last() {
            let last = &mut found[*last as usize];
            last.ends += 1;
            last.lost += u64::from(goals.is_some_and(|g| g.first(case.activities).is_none()));
        }
    });
    by_name(log, found, |found| {
        Some(Dropoff {
            cases: found.cases,
            ends: found.ends,
            // An activity that no case has is omitted.
            rate: share(found.ends, found.cases)?,
            lost: goals.map(|_| found.lost),
        })
    })
}

pub(super) fn conversion(log: &Log, goals: &Goals, query: &Query) -> Conversion {
    let mut first = vec![0_u64; log.names().len()];
    let mut times = Vec::new();
    log.each(|case| {
        if let Some(at) = goals.first(case.activities) {
            first[case.activities[at] as usize] += 1;
            times.push(case.times[at] - case.times[0]);
        }
    });
    Conversion {
        goals: query.goals.clone(),
        cases: log.cases() as u64,
        converted: times.len() as u64,
        rate: share(times.len() as u64, log.cases() as u64),
        first_goal: by_name(log, first, |n| (n > 0).then_some(n)),
        time_to_convert: timings(&mut times),
    }
}
