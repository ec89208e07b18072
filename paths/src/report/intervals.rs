//! Activity durations and waiting times, for logs whose events have start times.

use super::counts::by_name;
use super::statistics::sort_and_summarise;
use super::types::Intervals;
use crate::log::{Activity, Log};
use std::collections::BTreeMap;

pub(super) fn report(log: &Log) -> Intervals {
    let mut service: Vec<Vec<i64>> = vec![Vec::new(); log.names().len()];
    // A wait is negative if an activity starts before the previous one ends.
    let mut waits: BTreeMap<(Activity, Activity), Vec<i64>> = BTreeMap::new();
    let mut order: Vec<usize> = Vec::new();

    log.for_each_case(|case| {
        order.clear();
        order.extend(0..case.activities.len());
        // The sort is stable, so events with equal start times stay ordered by completion, and then
        // by arrival.
        order.sort_by_key(|at| case.starts[*at]);

        for at in &order {
            service[case.activities[*at] as usize].push(case.times[*at] - case.starts[*at]);
        }
        for two in order.windows(2) {
            let pair = (case.activities[two[0]], case.activities[two[1]]);
            let wait = case.starts[two[1]] - case.times[two[0]];
            waits.entry(pair).or_default().push(wait);
        }
    });

    let mut dfg_wait = BTreeMap::new();
    let mut overlapping = BTreeMap::new();
    let mut unclipped = BTreeMap::new();
    for ((from, to), mut waits) in waits {
        let name = format!("{}\u{1f}{}", log.name(from), log.name(to));
        let mean = sort_and_summarise(&mut waits).mean;
        unclipped.extend(mean.map(|mean| (name.clone(), mean)));
        let below = waits.iter().filter(|wait| **wait < 0).count();
        if below > 0 {
            overlapping.insert(name.clone(), below as u64);
        }
        for wait in &mut waits {
            *wait = (*wait).max(0);
        }
        dfg_wait.insert(name, sort_and_summarise(&mut waits));
    }

    Intervals {
        service: by_name(log, service, |mut all| {
            (!all.is_empty()).then(|| sort_and_summarise(&mut all))
        }),
        dfg_wait,
        overlapping,
        unclipped_mean: unclipped,
    }
}
