//! Funnels: how far cases get through a sequence of steps, in total, by group and over time.

mod breakdown;
mod histogram;
mod matcher;
mod step_counts;
mod walk;

use super::axis::Axis;
use super::durations::Durations;
use super::merge::merge_fields;
use super::statistics::{micros_to_seconds, share};
use super::types::{self, FunnelStep};
use super::values::PropertyReader;
use super::{QueryScope, ReportError};
use crate::query::{Counts, Funnel, FunnelMode};
use breakdown::Breakdown;
pub(crate) use breakdown::{is_grouped_per_funnel_entry, resolve_breakdown_step};
use histogram::{Bins, ConversionTimes};
pub(crate) use matcher::{AttemptState, FunnelMatcher};
use step_counts::FurthestStepCounts;

/// The whole funnel, in which each case counts once.
#[derive(Clone, Default)]
struct FunnelTotals {
    cases: u64,
    counts: FurthestStepCounts,
    /// For each step, the times since the previous step and since the first.
    waits: Vec<[Durations; 2]>,
    conversion_times: ConversionTimes,
}
merge_fields!(FunnelTotals { cases, counts, waits, conversion_times });

pub(super) fn report(
    scope: QueryScope<'_>,
    options: &Funnel,
) -> Result<Vec<types::Funnel>, ReportError> {
    let modes = match options.mode {
        Some(mode) => vec![mode],
        None if options.has_window() => {
            vec![FunnelMode::Loose, FunnelMode::Window, FunnelMode::Strict]
        }
        None => vec![FunnelMode::Loose, FunnelMode::Strict],
    };
    // Run every mode before looking for errors, so that they share their passes.
    let compute =
        |mode: FunnelMode| compute_for_mode(scope.with_namespace(mode as u8), options, mode);
    Vec::from_iter(modes.into_iter().map(compute)).into_iter().collect()
}

fn compute_for_mode(
    scope: QueryScope<'_>,
    options: &Funnel,
    mode: FunnelMode,
) -> Result<types::Funnel, ReportError> {
    let mut matcher = FunnelMatcher::new(scope, options, mode)?;
    let bins = Bins::new(options.histogram.as_ref())?;
    let breakdown = Breakdown::choose_rows(scope, options, &mut matcher)?;
    let (totals, breakdown_counts) = scope.fold("counts", || {
        let totals = count_totals(scope, options, &mut matcher, bins.as_ref());
        (totals, breakdown.count(scope, &mut matcher))
    })?;

    let with_progress = match mode {
        FunnelMode::Window => reports_unfinished_paths(scope, options),
        FunnelMode::Loose | FunnelMode::Strict => scope.query.ends.is_some(),
    };
    let window = options.window_s.filter(|_| mode == FunnelMode::Window).map(walk::window_micros);
    Ok(types::Funnel {
        mode,
        window_s: window.map(|window| micros_to_seconds(window.into())),
        cases: totals.cases,
        steps: to_funnel_steps(options, &totals.counts, totals.waits, with_progress),
        groups: breakdown.group_rows(&breakdown_counts, with_progress),
        periods: breakdown.period_rows(&breakdown_counts, with_progress),
        time_to_convert: bins.map(|bins| totals.conversion_times.into_report(&bins)),
    })
}

fn count_totals(
    scope: QueryScope<'_>,
    options: &Funnel,
    matcher: &mut FunnelMatcher,
    bins: Option<&Bins>,
) -> FunnelTotals {
    let step_count = options.steps.len();
    let mut totals = FunnelTotals {
        cases: scope.case_count(),
        counts: FurthestStepCounts::new(step_count),
        waits: vec![Default::default(); step_count],
        conversion_times: ConversionTimes::default(),
    };
    matcher.for_each_entered_case(scope, |matcher, case, entries| {
        let attempt = matcher.best_attempt(case, entries);
        totals.counts.add(attempt);

        let start = case.times[attempt.steps[0]];
        for (two, [from_prev, from_first]) in attempt.steps.windows(2).zip(&mut totals.waits[1..]) {
            from_prev.push(case.times[two[1]] - case.times[two[0]]);
            from_first.push(case.times[two[1]] - start);
        }
        if let Some((bins, last)) = bins.zip(attempt.steps.get(step_count - 1)) {
            totals.conversion_times.add(bins, case.times[*last] - start);
        }
    });
    totals
}

fn to_funnel_steps(
    options: &Funnel,
    counts: &FurthestStepCounts,
    waits: Vec<[Durations; 2]>,
    with_progress: bool,
) -> Vec<FunnelStep> {
    let reached = counts.reached_per_step();
    let rows = waits.into_iter().enumerate().map(|(at, waits)| {
        let [from_prev, from_first] = waits.map(|mut waits| (at > 0).then(|| waits.timings()));
        let has_next = at + 1 < reached.len();
        FunnelStep {
            step: options.steps[at].names().to_vec(),
            reached: reached[at],
            rate_from_first: share(reached[at], reached[0]),
            rate_from_prev: at
                .checked_sub(1)
                .and_then(|before| share(reached[at], reached[before])),
            dropped: has_next.then_some(counts.stopped[at]),
            in_progress: with_progress.then_some(has_next.then_some(counts.in_progress[at])),
            finished: (counts.finished[at] > 0).then_some(counts.finished[at]),
            from_prev,
            from_first,
        }
    });
    rows.collect()
}

/// Whether the report includes `in_progress`. Queries without these options omit it, for backward
/// compatibility.
pub(super) fn reports_unfinished_paths(scope: QueryScope<'_>, options: &Funnel) -> bool {
    let is_split = options.by.is_some() || options.over.is_some();
    scope.query.as_of.is_some()
        || scope.query.ends.is_some()
        || options.mode.is_some()
        || is_split
        || !options.step_windows_s.is_empty()
}

/// For each step, the cases that stopped there but are still within the window.
pub(super) fn in_progress_per_step(
    scope: QueryScope<'_>,
    options: &Funnel,
) -> Result<Vec<u64>, ReportError> {
    let mut matcher = FunnelMatcher::new(scope, options, FunnelMode::Window)?;
    scope.fold("cases within the funnel's window", || {
        count_totals(scope, options, &mut matcher, None).counts.in_progress
    })
}

/// Counts the cases whose `by` property was set only after the first step. They inflate their
/// group's conversion rate, because cases that dropped off earlier never joined the group.
pub(super) fn count_cases_grouped_after_entry(
    scope: QueryScope<'_>,
    options: &Funnel,
) -> Result<u64, ReportError> {
    let Some(by) = &options.by else {
        return Ok(0);
    };
    let axis = Axis::new(scope, by, &scope.query.zone(), Counts::Events);
    let split_at = resolve_breakdown_step(scope, options, by);
    if !axis.is_varying_property() || is_grouped_per_funnel_entry(&axis, split_at) {
        return Ok(0);
    }

    let mut matcher =
        FunnelMatcher::new(scope, options, options.mode.unwrap_or(FunnelMode::Loose))?;
    scope.fold("late-grouped cases", || {
        let mut count = 0;
        matcher.for_each_entered_case(scope, |matcher, case, entries| {
            if entries.iter().all(|at| axis.group_code(case, *at) != 0) {
                return;
            }
            let steps = matcher.best_attempt(case, entries).steps;
            let starts_unknown = axis.group_code(case, steps[0]) == 0;
            let has_group = axis.code_of_steps(case, steps, split_at) != 0;
            count += u64::from(starts_unknown && has_group);
        });
        count
    })
}

/// Counts the cases that cannot take a second step, because none of their first steps has the
/// property in `same`.
pub(super) fn count_cases_without_same_value(
    scope: QueryScope<'_>,
    options: &Funnel,
) -> Result<u64, ReportError> {
    let Some(property) = &options.same else {
        return Ok(0);
    };

    let reader = PropertyReader::new(scope.log, property, Counts::Events);
    let mut matcher = FunnelMatcher::new(scope, options, FunnelMode::Loose)?;
    scope.fold("cases without the shared value", || {
        let mut count = 0;
        matcher.for_each_entered_case(scope, |_, case, entries| {
            count += u64::from(entries.iter().all(|at| reader.read(case, *at) == 0));
        });
        count
    })
}
