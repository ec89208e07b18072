//! Funnels: how far cases get through a sequence of steps, in total, by group and over time.

mod histogram;
mod walk;

use super::axis::{Axis, AxisLayout, AxisTally};
use super::pivot::MAX_COLUMNS;
use super::statistics::{micros_to_seconds, share, timings};
use super::types::{self, AxisEntry, FunnelGroup, FunnelStep};
use super::values::PropertyReader;
use super::{QueryScope, ReportError};
use crate::log::Case;
use crate::query::{self, Funnel, FunnelMode, GroupBy};
pub(crate) use walk::FunnelMatcher;

/// For each step, the cases that got no further, and those among them that still have time.
#[derive(Clone)]
struct StepCounts {
    stopped: Vec<u64>,
    in_progress: Option<Vec<u64>>,
}

impl StepCounts {
    fn new(steps: usize, with_progress: bool) -> StepCounts {
        StepCounts { stopped: vec![0; steps], in_progress: with_progress.then(|| vec![0; steps]) }
    }

    fn add(&mut self, step: usize, is_in_progress: bool) {
        self.stopped[step] += 1;
        if let Some(in_progress) = &mut self.in_progress {
            in_progress[step] += u64::from(is_in_progress);
        }
    }

    fn reached(&self) -> Vec<u64> {
        let mut reached = self.stopped.clone();
        for step in (1..reached.len()).rev() {
            reached[step - 1] += reached[step];
        }
        reached
    }

    /// Combines the counts with the entry of their group or period.
    fn to_funnel_group(&self, entry: &AxisEntry) -> FunnelGroup {
        let reached = self.reached();
        let ends = reached.last().zip(reached.first());
        FunnelGroup {
            entry: entry.clone(),
            conversion: ends.and_then(|(last, first)| share(*last, *first)),
            reached,
            in_progress: self.in_progress.clone(),
            periods: None,
        }
    }
}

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
    modes.into_iter().map(|mode| compute_for_mode(scope, options, mode)).collect()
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
    let mut walker = FunnelMatcher::new(scope, options, FunnelMode::Window)?;
    let mut counts = vec![0; options.steps.len()];
    scope.for_each_case(|case| {
        let depth = walker.best_attempt(case, |_| true).len();
        if walker.is_in_progress(case) {
            counts[depth - 1] += 1;
        }
    });
    Ok(counts)
}

/// Counts the cases whose `by` property was set only after the first step. They inflate their
/// group's conversion rate, because cases that dropped off earlier never joined the group.
pub(super) fn count_late_grouped_cases(
    scope: QueryScope<'_>,
    options: &Funnel,
) -> Result<u64, ReportError> {
    let zone = scope.query.zone();
    let axis = options.by.as_ref().map(|by| Axis::new(scope, by, &zone, query::Counts::Events));
    let Some(axis @ Axis::Property(PropertyReader::Own(_) | PropertyReader::Latest(_))) = axis
    else {
        return Ok(0);
    };
    let mode = options.mode.unwrap_or(FunnelMode::Loose);
    let mut walker = FunnelMatcher::new(scope, options, mode)?;
    let mut count = 0;
    scope.for_each_case(|case| {
        if walker.entry_positions(case).all(|at| axis.group_code(case, at) != 0) {
            return;
        }
        let places = walker.best_attempt(case, |_| true);
        let starts_unknown = places.first().is_some_and(|at| axis.group_code(case, *at) == 0);
        count +=
            u64::from(starts_unknown && axis.code_of_steps(case, places, options.split_at) != 0);
    });
    Ok(count)
}

fn compute_for_mode(
    scope: QueryScope<'_>,
    options: &Funnel,
    mode: FunnelMode,
) -> Result<types::Funnel, ReportError> {
    let mut walker = FunnelMatcher::new(scope, options, mode)?;
    let zone = scope.query.zone();
    let axes = [options.by.clone(), options.over.map(GroupBy::Time)];
    let [by, over] =
        axes.map(|by| by.map(|by| Axis::new(scope, &by, &zone, query::Counts::Events)));

    let with_progress = match mode {
        FunnelMode::Window => reports_unfinished_paths(scope, options),
        FunnelMode::Loose | FunnelMode::Strict => scope.query.ends.is_some(),
    };
    let empty = StepCounts::new(options.steps.len(), with_progress);
    let mut total = empty.clone();
    let mut durations = Vec::new();
    let grouping = by.as_ref().filter(|axis| !axis.is_event_time());
    let mut overall = Vec::new();
    // For each step, the times since the previous step and since the first.
    let mut waits = vec![[Vec::new(), Vec::new()]; options.steps.len()];

    scope.for_each_case(|case| {
        let places = walker.best_attempt(case, |_| true);
        let Some(&first) = places.first() else {
            return;
        };

        for (two, [from_prev, from_first]) in places.windows(2).zip(&mut waits[1..]) {
            from_prev.push(case.times[two[1]] - case.times[two[0]]);
            from_first.push(case.times[two[1]] - case.times[first]);
        }
        let step = places.len() - 1;
        if options.histogram.is_some() && places.len() == options.steps.len() {
            durations.push(case.times[places[step]] - case.times[first]);
        }

        let group = grouping.map(|axis| axis.code_of_steps(case, places, options.split_at));
        let is_in_progress = with_progress && walker.is_in_progress(case);
        total.add(step, is_in_progress);
        overall.extend(group.map(|code| (code, step, is_in_progress)));
    });

    let mut found = types::Funnel {
        mode,
        window_s: walker.window().map(|window| micros_to_seconds(window.into())),
        cases: scope.case_count(),
        steps: to_funnel_steps(options, &total, waits),
        groups: None,
        periods: None,
        time_to_convert: match &options.histogram {
            Some(bins) => histogram::report(bins, &mut durations)?,
            None => None,
        },
    };

    let mut splitter =
        BreakdownCounter { scope, walker, split_at: options.split_at, empty, overall };
    let over = over.map(|axis| splitter.lay_out_axis(axis, None));
    let by = by.map(|axis| splitter.lay_out_axis(axis, over.as_ref()));
    found.periods = over.as_ref().map(|over| to_funnel_groups(over, &splitter.count(&[over])));
    found.groups = by.as_ref().map(|by| to_funnel_groups(by, &splitter.count(&[by])));
    if let Some(by) = &by
        && let Some(over) = &over
        && let Some(groups) = &mut found.groups
    {
        let counts = splitter.count(&[by, over]);
        for (group, counts) in groups.iter_mut().zip(counts.chunks(over.1.entries.len().max(1))) {
            group.periods = Some(to_funnel_groups(over, counts));
        }
    }
    Ok(found)
}

fn to_funnel_steps(
    options: &Funnel,
    counts: &StepCounts,
    waits: Vec<[Vec<i64>; 2]>,
) -> Vec<FunnelStep> {
    let reached = counts.reached();
    let rows = waits.into_iter().enumerate().map(|(at, waits)| {
        let [from_prev, from_first] = waits.map(|mut waits| (at > 0).then(|| timings(&mut waits)));
        let has_next = at + 1 < reached.len();
        let in_progress = counts.in_progress.as_ref();
        FunnelStep {
            step: options.steps[at].names().to_vec(),
            reached: reached[at],
            rate_from_first: share(reached[at], reached[0]),
            rate_from_prev: at
                .checked_sub(1)
                .and_then(|before| share(reached[at], reached[before])),
            dropped: has_next.then_some(counts.stopped[at]),
            in_progress: in_progress.map(|counts| has_next.then_some(counts[at])),
            from_prev,
            from_first,
        }
    });
    rows.collect()
}

/// The groups or the periods of a funnel.
type BreakdownAxis = (Axis, AxisLayout);

fn to_funnel_groups((_, layout): &BreakdownAxis, counts: &[StepCounts]) -> Vec<FunnelGroup> {
    layout.entries.iter().zip(counts).map(|(entry, counts)| counts.to_funnel_group(entry)).collect()
}

/// The position of a group and period in a table that is stored row by row.
fn breakdown_cell_index(sides: &[&BreakdownAxis], code: impl Fn(&Axis) -> i64) -> usize {
    sides
        .iter()
        .fold(0, |row, (axis, layout)| row * layout.entries.len() + layout.entry_index(code(axis)))
}

/// Counts a case once in each period in which it entered, so that later attempts never change an
/// earlier period.
struct BreakdownCounter<'a> {
    scope: QueryScope<'a>,
    walker: FunnelMatcher,
    split_at: query::SplitAt,
    empty: StepCounts,
    /// Each case's best attempt overall: its group's code, its last step and whether it is in
    /// progress. Empty unless the funnel is split by something other than event time.
    overall: Vec<(i64, usize, bool)>,
}

impl BreakdownCounter<'_> {
    /// Visits a case's best attempt in each of its periods, and says whether that is in progress.
    fn for_each_attempt(
        &mut self,
        sides: &[&BreakdownAxis],
        mut visit: impl FnMut(&Case<'_>, &[usize], bool),
    ) {
        let times = Vec::from_iter(sides.iter().copied().filter(|(axis, _)| axis.is_event_time()));
        let mut period_of = Vec::new();
        let mut periods = Vec::new();
        let mut steps = Vec::new();
        let walker = &mut self.walker;
        self.scope.for_each_case(|case| {
            period_of.resize(case.times.len(), 0);
            for at in walker.entry_positions(case) {
                period_of[at] = breakdown_cell_index(&times, |axis| axis.group_code(case, at));
                periods.push(period_of[at]);
            }
            periods.sort_unstable();
            periods.dedup();
            for period in periods.drain(..) {
                walker.best_attempt(case, |at| period_of[at] == period).clone_into(&mut steps);
                visit(case, &steps, walker.is_in_progress(case));
            }
        });
    }

    /// Lays out the codes that occur on an axis, overall or in any of the `periods`.
    fn lay_out_axis(&mut self, axis: Axis, periods: Option<&BreakdownAxis>) -> BreakdownAxis {
        let mut tally = AxisTally::new(&axis);
        let mut number = 0;
        let split_at = self.split_at;
        if axis.is_event_time() {
            self.scope
                .for_each_case(|case| tally.add_events(case, self.walker.entry_positions(case), 0));
        } else {
            for &(code, ..) in &self.overall {
                number += 1;
                tally.add(code, number);
            }
            if let Some(periods) = periods {
                self.for_each_attempt(&[periods], |case, steps, _| {
                    number += 1;
                    tally.add(axis.code_of_steps(case, steps, split_at), number);
                });
            }
        }
        let layout = tally.layout(self.scope, MAX_COLUMNS);
        (axis, layout)
    }

    fn count(&mut self, sides: &[&BreakdownAxis]) -> Vec<StepCounts> {
        let size = sides.iter().map(|(_, layout)| layout.entries.len()).product();
        let mut counts = vec![self.empty.clone(); size];
        let split_at = self.split_at;
        if let [(axis, layout)] = sides
            && !axis.is_event_time()
        {
            for &(code, step, is_in_progress) in &self.overall {
                counts[layout.entry_index(code)].add(step, is_in_progress);
            }
            return counts;
        }
        self.for_each_attempt(sides, |case, steps, is_in_progress| {
            let at = breakdown_cell_index(sides, |axis| axis.code_of_steps(case, steps, split_at));
            counts[at].add(steps.len() - 1, is_in_progress);
        });
        counts
    }
}
