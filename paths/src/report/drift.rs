//! Detects recent changes by comparing the steps of the last few days with those of the preceding
//! period.
//!
//! A step counts at the time it was completed. A stall counts at the time it became overdue, so
//! customers who are still within the usual time do not appear to have stopped.

mod periods;
mod stalls;

use super::significance::{CountPerSide, MIN_SAMPLE_SIZE, SignificanceTests, shares};
use super::statistics::{format_timestamp, micros_to_seconds};
use super::step_differences::{EdgeCounter, OutgoingEdges, count_departures, test_outgoing_edges};
use super::types::{self, StepDifference};
use super::{QueryScope, ReportError};
use crate::log::Log;
use crate::query::Drift;
use periods::ComparedPeriods;
use stalls::{ActivityStallCounts, UsualWait};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The steps that were completed in either period, and what they say about the usual waits.
#[derive(Clone)]
struct PeriodSteps {
    has_cases: bool,
    by_activity: BTreeMap<String, OutgoingEdges>,
    usual_waits: BTreeMap<String, UsualWait>,
}

pub(super) fn report(scope: QueryScope<'_>, options: &Drift) -> Result<types::Drift, ReportError> {
    let periods = ComparedPeriods::find(scope, options)?;
    let steps = scope.fold_and_finish(
        "steps",
        || (scope.case_count() > 0, count_steps(scope.log, periods)),
        |(has_cases, by_activity)| PeriodSteps {
            has_cases,
            usual_waits: stalls::find_usual_waits(&by_activity),
            by_activity,
        },
    )?;
    let stalls = stalls::fold_stalls(scope, periods, &steps.usual_waits)?;
    Ok(compare_periods(periods, Arc::unwrap_or_clone(steps), stalls))
}

fn count_steps(log: &Log, periods: ComparedPeriods) -> BTreeMap<String, OutgoingEdges> {
    let mut steps = EdgeCounter::new(log);
    log.for_each_case(|case| {
        steps.next_case();
        for (two, times) in case.activities.windows(2).zip(case.times.windows(2)) {
            if let Some(side) = periods.index_of(times[1]) {
                steps.add(side, two[0], two[1], Some(times[1] - times[0]));
            }
        }
    });
    steps.into_edges_by_activity(log)
}

fn compare_periods(
    periods: ComparedPeriods,
    steps: PeriodSteps,
    stalls: Vec<ActivityStallCounts>,
) -> types::Drift {
    let mut tests = SignificanceTests::default();
    let mut totals: CountPerSide = [0; 2];
    let mut too_few_steps = Vec::new();
    let mut tested_steps = Vec::new();
    for (from, outgoing) in steps.by_activity {
        let departures = count_departures(&outgoing);
        totals = [totals[0] + departures[0], totals[1] + departures[1]];
        tested_steps.extend(test_outgoing_edges(&mut tests, &from, outgoing, departures));
        if departures.iter().any(|count| *count < MIN_SAMPLE_SIZE) {
            too_few_steps.push(from);
        }
    }
    let stall_tests: Vec<Option<usize>> =
        stalls.iter().map(|stall| tests.compare_shares(stall.stalled, stall.due)).collect();
    let results = tests.apply_correction();

    let follows: Vec<StepDifference> =
        tested_steps.into_iter().map(|step| step.into_difference(&results)).collect();
    let stalls: Vec<types::Stall> = stalls
        .into_iter()
        .zip(stall_tests)
        .map(|(stall, test)| types::Stall {
            activity: stall.activity,
            usual_s: micros_to_seconds(stall.usual_wait.into()),
            due: stall.due,
            stalled: stall.stalled,
            share: shares(stall.stalled, stall.due),
            p: results.p_value(test),
            differs: results.share_differs(test, stall.stalled, stall.due),
        })
        .collect();

    let changed_steps = follows.iter().filter(|step| step.share_differs || step.wait_differs);
    let changed = changed_steps.count() + stalls.iter().filter(|stall| stall.differs).count();
    let time = |time: i64| format_timestamp(time).filter(|_| steps.has_cases);
    types::Drift {
        before: time(periods.before),
        since: time(periods.since),
        until: time(periods.until),
        changed: changed as u64,
        follows,
        stalls,
        steps: totals,
        least_steps: MIN_SAMPLE_SIZE,
        tests: results.test_count() as u64,
        too_few_steps,
        ignored_events: periods.stray_events as u64,
    }
}
