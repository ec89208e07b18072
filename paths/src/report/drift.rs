//! Detects recent changes by comparing the steps of the last few days with those of the preceding
//! period.
//!
//! A step counts at the time it was completed. A stall counts at the time it became overdue, so
//! customers who are still within the usual time do not appear to have stopped.

use super::edges::EdgeIndex;
use super::significance::{GroupCounts, MIN_SAMPLE_SIZE, SignificanceTests, medians, shares};
use super::statistics::{format_timestamp, micros_to_seconds};
use super::types::{self, StepDifference};
use super::{QueryScope, p_values};
use crate::calendar::MICROS_PER_DAY;
use crate::log::{Activity, Log};
use crate::query::Drift;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// The earlier period is `before..since` and the recent one `since..until`. Each includes its end.
#[derive(Clone, Copy)]
struct Periods {
    before: i64,
    since: i64,
    until: i64,
}

impl Periods {
    /// 0 for the earlier period and 1 for the recent one.
    fn index_of(self, time: i64) -> Option<usize> {
        (time > self.before && time <= self.until).then_some(usize::from(time > self.since))
    }
}

/// How often an activity was not followed by another within the usual time.
struct Stall {
    /// The 95th percentile of the wait after the activity, in the earlier period.
    usual: i64,
    due: GroupCounts,
    stalled: GroupCounts,
}

/// A directly-follows pair, with its counts and waits in both periods.
struct StepStats {
    from: Activity,
    to: Activity,
    times: GroupCounts,
    waits: [Vec<i64>; 2],
}

pub(super) fn report(scope: QueryScope<'_>, options: &Drift) -> types::Drift {
    let log = scope.log;
    let days = |days: u32| i64::from(days.max(1)).saturating_mul(MICROS_PER_DAY);
    let (until, strays) = match scope.query.as_of {
        Some(_) => (scope.as_of, 0),
        None => end_without_outliers(log, days(options.days) / 2),
    };
    let since = until.saturating_sub(days(options.days));
    let before = since.saturating_sub(days(options.before));
    let periods = Periods { before, since, until };

    let mut steps = collect_step_stats(log, periods);
    let stalls = count_stalls(log, periods, &steps);
    let totals: GroupCounts = [0, 1].map(|side| steps.iter().map(|step| step.times[side]).sum());

    let mut too_few = Vec::new();
    let mut tests = SignificanceTests::default();
    let mut following = Vec::new();
    for outgoing in steps.chunk_by(|a, b| a.from == b.from) {
        let times: Vec<GroupCounts> = outgoing.iter().map(|step| step.times).collect();
        let all = [0, 1].map(|side| times.iter().map(|times| times[side]).sum());
        let test = tests.add(all, || p_values::g_test(&times));
        if test.is_none() {
            too_few.push(log.name(outgoing[0].from).to_owned());
        }
        following.extend(outgoing.iter().map(|_| (test, all)));
    }

    let waiting: Vec<_> = steps.iter().map(|step| tests.compare_durations(&step.waits)).collect();
    let stalling: Vec<_> =
        stalls.iter().map(|(_, stall)| tests.compare_shares(stall.stalled, stall.due)).collect();
    let test_results = tests.apply_correction();

    let follows: Vec<StepDifference> = steps
        .iter_mut()
        .zip(following.into_iter().zip(waiting))
        .map(|(step, ((test, all), waiting))| {
            let median = medians(&mut step.waits);
            StepDifference {
                from: log.name(step.from).to_owned(),
                to: log.name(step.to).to_owned(),
                times: step.times,
                share: shares(step.times, all),
                share_p: test_results.p_value(test),
                share_differs: test_results.share_differs(test, step.times, all),
                median,
                wait_p: test_results.p_value(waiting),
                wait_differs: test_results.time_differs(waiting, &median),
            }
        })
        .collect();

    let stalls: Vec<types::Stall> = stalls
        .iter()
        .zip(stalling)
        .map(|((activity, stall), test)| types::Stall {
            activity: log.name(*activity).to_owned(),
            usual_s: micros_to_seconds(stall.usual.into()),
            due: stall.due,
            stalled: stall.stalled,
            share: shares(stall.stalled, stall.due),
            p: test_results.p_value(test),
            differs: test_results.share_differs(test, stall.stalled, stall.due),
        })
        .collect();

    let changed_steps = follows.iter().filter(|step| step.share_differs || step.wait_differs);
    let changed = changed_steps.count() + stalls.iter().filter(|stall| stall.differs).count();
    let time = |time: i64| format_timestamp(time).filter(|_| log.case_count() > 0);
    types::Drift {
        before: time(before),
        since: time(since),
        until: time(until),
        changed: changed as u64,
        follows,
        stalls,
        steps: Some(totals),
        least_steps: MIN_SAMPLE_SIZE,
        tests: Some(test_results.test_count() as u64),
        too_few_steps: Some(too_few),
        ignored_events: Some(strays as u64),
    }
}

/// The time of the last event, and the number of stray events after it. A few events that follow a
/// gap longer than `gap` are strays: they are too few to judge, and would move the recent period
/// away from all other events.
fn end_without_outliers(log: &Log, gap: i64) -> (i64, usize) {
    let most = (log.event_count() / 20).min(MIN_SAMPLE_SIZE - 1) as usize;
    let mut newest = BinaryHeap::new();
    log.for_each_case(|case| {
        for time in case.times.iter().rev() {
            if newest.len() > most {
                if newest.peek().is_some_and(|Reverse(oldest)| time <= oldest) {
                    break;
                }
                newest.pop();
            }
            newest.push(Reverse(*time));
        }
    });
    let newest: Vec<i64> = newest.into_sorted_vec().into_iter().map(|time| time.0).collect();
    let strays = newest.windows(2).rposition(|two| two[0] - two[1] > gap).map_or(0, |at| at + 1);
    (newest.get(strays).copied().unwrap_or(i64::MIN), strays)
}

/// Counts the stalls after each activity that has enough waits in the earlier period to establish a
/// usual time.
fn count_stalls(log: &Log, periods: Periods, steps: &[StepStats]) -> Vec<(Activity, Stall)> {
    let mut stalls: Vec<Option<Stall>> = log.names().iter().map(|_| None).collect();
    for outgoing in steps.chunk_by(|a, b| a.from == b.from) {
        let mut waits: Vec<i64> =
            outgoing.iter().flat_map(|step| &step.waits[0]).copied().collect();
        if waits.len() as u64 >= MIN_SAMPLE_SIZE {
            let rank = (waits.len() * 95).div_ceil(100) - 1;
            stalls[outgoing[0].from as usize] = Some(Stall {
                usual: *waits.select_nth_unstable(rank).1,
                due: [0; 2],
                stalled: [0; 2],
            });
        }
    }

    log.for_each_case(|case| {
        for (at, activity) in case.activities.iter().enumerate() {
            let Some(stall) = &mut stalls[*activity as usize] else {
                continue;
            };
            let due = case.times[at].saturating_add(stall.usual);
            if let Some(side) = periods.index_of(due) {
                stall.due[side] += 1;
                stall.stalled[side] +=
                    u64::from(case.times.get(at + 1).is_none_or(|next| *next > due));
            }
        }
    });

    (0..).zip(stalls).filter_map(|(activity, stall)| Some((activity, stall?))).collect()
}

/// The steps that were completed in either period.
fn collect_step_stats(log: &Log, periods: Periods) -> Vec<StepStats> {
    let mut steps: Vec<StepStats> = Vec::new();
    let mut places = EdgeIndex::new(log.names().len());
    log.for_each_case(|case| {
        for (two, times) in case.activities.windows(2).zip(case.times.windows(2)) {
            let Some(side) = periods.index_of(times[1]) else {
                continue;
            };

            let place = places.at(two[0], two[1]);
            if *place == EdgeIndex::NONE {
                *place = steps.len() as u32;
                steps.push(StepStats {
                    from: two[0],
                    to: two[1],
                    times: [0; 2],
                    waits: [Vec::new(), Vec::new()],
                });
            }

            let step = &mut steps[*place as usize];
            step.times[side] += 1;
            step.waits[side].push(times[1] - times[0]);
        }
    });

    steps.sort_unstable_by_key(|step| (step.from, step.to));
    for waits in steps.iter_mut().flat_map(|step| &mut step.waits) {
        waits.sort_unstable();
    }
    steps
}
