//! Counts how often an activity was not followed by another within the usual time, which is the
//! 95th percentile of its waits in the earlier period.

use super::periods::ComparedPeriods;
use crate::log::Log;
use crate::report::counts::key_by_activity_name;
use crate::report::durations::Durations;
use crate::report::significance::{CountPerSide, MIN_SAMPLE_SIZE};
use crate::report::step_differences::OutgoingEdges;
use crate::report::{QueryScope, ReportError};
use std::collections::BTreeMap;

/// The stalls after one activity.
pub(super) struct ActivityStallCounts {
    pub activity: String,
    pub usual_wait: i64,
    pub due: CountPerSide,
    pub stalled: CountPerSide,
}

#[derive(Clone, Copy)]
pub(super) struct UsualWait {
    micros: i64,
    is_estimate: bool,
}

/// How often each wait occurred.
type WaitHistogram = BTreeMap<i64, u64>;

/// The rank of the usual wait among this many, counting from 1.
fn usual_wait_rank(waits: u64) -> u64 {
    (waits * 95).div_ceil(100)
}

/// The usual wait after each activity that has enough waits in the earlier period.
pub(super) fn find_usual_waits(
    steps: &BTreeMap<String, OutgoingEdges>,
) -> BTreeMap<String, UsualWait> {
    let mut usual_waits = BTreeMap::new();
    for (activity, outgoing) in steps {
        let mut waits = Durations::default();
        outgoing.values().for_each(|step| waits.add_all(&step.waits[0]));
        if waits.count() >= MIN_SAMPLE_SIZE {
            let micros = waits.at_rank(usual_wait_rank(waits.count()) - 1);
            let is_estimate = waits.is_approximate();
            usual_waits.insert(activity.clone(), UsualWait { micros, is_estimate });
        }
    }
    usual_waits
}

pub(super) fn fold_stalls(
    scope: QueryScope<'_>,
    periods: ComparedPeriods,
    usual_waits: &BTreeMap<String, UsualWait>,
) -> Result<Vec<ActivityStallCounts>, ReportError> {
    if usual_waits.is_empty() {
        return Ok(Vec::new());
    }
    let usual_waits = fold_exact_usual_waits(scope, periods, usual_waits)?;
    let counts =
        scope.fold("stalls", || count_due_and_stalled(scope.log, periods, &usual_waits))?;
    let stalls = usual_waits.into_iter().map(|(activity, usual_wait)| {
        let (due, stalled) = counts.get(&activity).copied().unwrap_or_default();
        ActivityStallCounts { activity, usual_wait, due, stalled }
    });
    Ok(stalls.collect())
}

/// Replaces estimates with exact waits. After a timer, nearly all waits are alike, so an estimate
/// that was slightly too low would turn them all into stalls.
fn fold_exact_usual_waits(
    scope: QueryScope<'_>,
    periods: ComparedPeriods,
    usual_waits: &BTreeMap<String, UsualWait>,
) -> Result<BTreeMap<String, i64>, ReportError> {
    let mut exact: BTreeMap<String, i64> =
        usual_waits.iter().map(|(activity, usual)| (activity.clone(), usual.micros)).collect();
    if usual_waits.values().any(|usual| usual.is_estimate) {
        let corrected = scope.fold_and_finish(
            "waits near the estimates",
            || count_waits_near_estimates(scope.log, periods, usual_waits),
            |counts| -> Vec<(String, i64)> {
                let each = counts.into_iter();
                each.filter_map(|(name, waits)| Some((name, usual_wait_from_histogram(&waits)?)))
                    .collect()
            },
        )?;
        exact.extend(corrected.iter().cloned());
    }
    Ok(exact)
}

/// Counts the waits of the earlier period. Those further from the estimate than it can be wrong
/// count as the nearest bound, which keeps the ranks but takes little memory.
fn count_waits_near_estimates(
    log: &Log,
    periods: ComparedPeriods,
    usual_waits: &BTreeMap<String, UsualWait>,
) -> BTreeMap<String, WaitHistogram> {
    let known = log.names().iter().map(|name| usual_waits.get(&**name));
    let estimates = Vec::from_iter(known.map(|usual| usual.filter(|usual| usual.is_estimate)));
    let mut counts = vec![WaitHistogram::new(); estimates.len()];
    log.for_each_case(|case| {
        for (activity, times) in case.activities.iter().zip(case.times.windows(2)) {
            if let Some(&UsualWait { micros, .. }) = estimates[*activity as usize]
                && periods.index_of(times[1]) == Some(0)
            {
                let margin = micros / 500 + 1;
                let wait = (times[1] - times[0]).clamp(micros - margin, micros + margin);
                *counts[*activity as usize].entry(wait).or_default() += 1;
            }
        }
    });
    key_by_activity_name(log, counts, Some)
}

fn usual_wait_from_histogram(waits: &WaitHistogram) -> Option<i64> {
    let rank = usual_wait_rank(waits.values().sum());
    let mut seen = 0;
    waits.iter().find_map(|(wait, count)| {
        seen += count;
        (seen >= rank).then_some(*wait)
    })
}

fn count_due_and_stalled(
    log: &Log,
    periods: ComparedPeriods,
    usual_waits: &BTreeMap<String, i64>,
) -> BTreeMap<String, (CountPerSide, CountPerSide)> {
    let usual_waits = Vec::from_iter(log.names().iter().map(|name| usual_waits.get(&**name)));
    let mut counts = vec![(CountPerSide::default(), CountPerSide::default()); usual_waits.len()];
    log.for_each_case(|case| {
        for (at, activity) in case.activities.iter().enumerate() {
            let Some(usual_wait) = usual_waits[*activity as usize] else {
                continue;
            };
            let deadline = case.times[at].saturating_add(*usual_wait);
            if let Some(side) = periods.index_of(deadline) {
                let (due, stalled) = &mut counts[*activity as usize];
                due[side] += 1;
                stalled[side] +=
                    u64::from(case.times.get(at + 1).is_none_or(|next| *next > deadline));
            }
        }
    });
    key_by_activity_name(log, counts, Some)
}
