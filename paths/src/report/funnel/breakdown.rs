//! Splits a funnel into groups and periods.
//!
//! Where the first step decides the row, a case's entries are divided among the rows, and each row
//! counts the best attempt from its own entries. The row then equals the funnel with that filter.

use super::matcher::{Attempt, FunnelMatcher};
use super::step_counts::FurthestStepCounts;
use crate::log::Case;
use crate::query::{Counts, Funnel, GroupBy, SplitAt};
use crate::report::axis::{Axis, AxisEntryFinder, AxisKeys, AxisLayout, AxisTally};
use crate::report::merge::merge_fields;
use crate::report::pivot::MAX_COLUMNS;
use crate::report::types::FunnelGroup;
use crate::report::values::{EventSelector, PropertyReader};
use crate::report::{QueryScope, ReportError};
use std::sync::Arc;

/// The step at which a funnel reads `by`. The default becomes step 1 if that has the property
/// anywhere in the period, so that a group never mixes cases that entered with its value and cases
/// that got it only by continuing. Filters have no influence.
pub(crate) fn resolve_breakdown_step(
    scope: QueryScope<'_>,
    options: &Funnel,
    by: &GroupBy,
) -> SplitAt {
    let (SplitAt::First, Some(property), Some(first_step)) =
        (options.split_at, by.property(), options.steps.first())
    else {
        return options.split_at;
    };

    let first_step_has_value =
        scope.fold_speculatively(&format!("{property} at {first_step:?}"), || {
            let QueryScope { whole, query, .. } = scope;
            let reader = PropertyReader::new(whole, property, Counts::Events);
            let selector = EventSelector::new(whole, first_step);
            let periods =
                [query.when, query.during].map(|span| span.to_micros_range(&query.zone()));
            let mut found = false;
            whole.for_each_case(|case| {
                let has_value = |at: usize| {
                    selector.contains(case, at)
                        && reader.read(case, at) != 0
                        && periods.iter().all(|period| period.contains(&case.times[at]))
                };
                found = found || (0..case.times.len()).any(has_value);
            });
            found
        });
    if first_step_has_value { SplitAt::Step(1) } else { SplitAt::First }
}

/// Whether each of a case's entries decides its own row on an axis. Otherwise, the case is only in
/// the row of its best attempt. `split_at` must come from [`resolve_breakdown_step`].
pub(crate) fn is_grouped_per_funnel_entry(axis: &Axis, split_at: SplitAt) -> bool {
    matches!((axis, split_at), (Axis::Time(_), _) | (Axis::Property(_), SplitAt::Step(1)))
}

/// The groups and periods of a funnel, either of which may be absent.
pub(super) struct Breakdown {
    groups: Option<BreakdownAxis>,
    periods: Option<BreakdownAxis>,
    step_count: usize,
}

/// The counts of each row, in the order of the layouts.
#[derive(Clone, Default)]
pub(super) struct BreakdownCounts {
    groups: Vec<FurthestStepCounts>,
    periods: Vec<FurthestStepCounts>,
    periods_by_group: Vec<Vec<FurthestStepCounts>>,
}
merge_fields!(BreakdownCounts { groups, periods, periods_by_group });

impl Breakdown {
    /// Chooses the rows. This takes a pass of its own, because the row for all remaining values
    /// must count a case once, however many of them it has.
    pub fn choose_rows(
        scope: QueryScope<'_>,
        options: &Funnel,
        matcher: &mut FunnelMatcher,
    ) -> Result<Breakdown, ReportError> {
        let zone = scope.query.zone();
        let to_axis = |by: &GroupBy| Axis::new(scope, by, &zone, Counts::Events);
        let by = options.by.as_ref().map(to_axis);
        let over = options.over.map(|unit| to_axis(&GroupBy::Time(unit)));

        let split_at = options
            .by
            .as_ref()
            .map_or(options.split_at, |by| resolve_breakdown_step(scope, options, by));
        let mut fold_rows = |label: &str, axis: Axis, periods: Option<&Axis>| {
            let layout = scope.fold_and_finish(
                label,
                || tally_keys(scope, matcher, &axis, split_at, periods),
                |keys| keys.layout(&axis, scope, MAX_COLUMNS),
            );
            layout.map(|layout| {
                let finder = layout.entry_finder(&axis, scope.log);
                BreakdownAxis { axis, split_at, layout, finder }
            })
        };
        let groups = by.map(|axis| fold_rows("groups", axis, over.as_ref()));
        let periods = over.map(|axis| fold_rows("periods", axis, None));
        Ok(Breakdown {
            groups: groups.transpose()?,
            periods: periods.transpose()?,
            step_count: options.steps.len(),
        })
    }

    pub fn count(&self, scope: QueryScope<'_>, matcher: &mut FunnelMatcher) -> BreakdownCounts {
        let [groups, periods] = [&self.groups, &self.periods].map(|rows| {
            let row_count = rows.as_ref().map_or(0, |rows| rows.layout.entries.len());
            vec![FurthestStepCounts::new(self.step_count); row_count]
        });
        let periods_by_group = vec![periods.clone(); groups.len()];
        let mut counts = BreakdownCounts { groups, periods, periods_by_group };
        if self.groups.is_none() && self.periods.is_none() {
            return counts;
        }

        matcher.for_each_entered_case(scope, |matcher, case, entries| {
            self.for_each_group(matcher, case, entries, |group, attempt| {
                counts.groups[group].add(attempt);
            });
            let Some(periods) = &self.periods else {
                return;
            };
            periods.partition_entries_by_row(case, entries, |period, entries| {
                counts.periods[period].add(matcher.best_attempt(case, entries));
                self.for_each_group(matcher, case, entries, |group, attempt| {
                    counts.periods_by_group[group][period].add(attempt);
                });
            });
        });
        counts
    }

    /// Visits each group that these entries put a case in, with the attempt that counts there.
    fn for_each_group(
        &self,
        matcher: &mut FunnelMatcher,
        case: &Case<'_>,
        entries: &[usize],
        mut visit: impl FnMut(usize, Attempt<'_>),
    ) {
        let Some(groups) = &self.groups else {
            return;
        };
        if is_grouped_per_funnel_entry(&groups.axis, groups.split_at) {
            groups.partition_entries_by_row(case, entries, |group, entries| {
                visit(group, matcher.best_attempt(case, entries));
            });
            return;
        }

        let attempt = matcher.best_attempt(case, entries);
        let code = groups.axis.code_of_steps(case, attempt.steps, groups.split_at);
        if let Some(group) = groups.finder.entry_index(code) {
            visit(group, attempt);
        }
    }

    pub fn group_rows(
        &self,
        counts: &BreakdownCounts,
        with_progress: bool,
    ) -> Option<Vec<FunnelGroup>> {
        let mut groups = self.groups.as_ref()?.to_funnel_groups(&counts.groups, with_progress);
        if let Some(periods) = &self.periods {
            for (group, counts) in groups.iter_mut().zip(&counts.periods_by_group) {
                group.periods = Some(periods.to_funnel_groups(counts, with_progress));
            }
        }
        Some(groups)
    }

    pub fn period_rows(
        &self,
        counts: &BreakdownCounts,
        with_progress: bool,
    ) -> Option<Vec<FunnelGroup>> {
        Some(self.periods.as_ref()?.to_funnel_groups(&counts.periods, with_progress))
    }
}

/// The groups or the periods, prepared for one slice.
struct BreakdownAxis {
    axis: Axis,
    split_at: SplitAt,
    layout: Arc<AxisLayout>,
    finder: AxisEntryFinder,
}

impl BreakdownAxis {
    /// Visits each row in which some of a case's entries fall, with those entries.
    fn partition_entries_by_row(
        &self,
        case: &Case<'_>,
        entries: &[usize],
        mut visit: impl FnMut(usize, &[usize]),
    ) {
        let row_of = |at: usize| self.finder.entry_index(self.axis.group_code(case, at));
        partition_by_key(entries, row_of, |row, entries| {
            if let Some(row) = row {
                visit(row, entries);
            }
        });
    }

    fn to_funnel_groups(
        &self,
        counts: &[FurthestStepCounts],
        with_progress: bool,
    ) -> Vec<FunnelGroup> {
        let rows = self.layout.entries.iter().zip(counts);
        rows.map(|(entry, counts)| counts.to_funnel_group(entry, with_progress)).collect()
    }
}

/// Counts the cases with each key of an axis, both overall and in each of the `periods`.
fn tally_keys(
    scope: QueryScope<'_>,
    matcher: &mut FunnelMatcher,
    axis: &Axis,
    split_at: SplitAt,
    periods: Option<&Axis>,
) -> AxisKeys {
    let mut tally = AxisTally::new(axis);
    let mut number = 0;
    matcher.for_each_entered_case(scope, |matcher, case, entries| {
        let mut add_keys = |entries: &[usize]| {
            number += 1;
            if is_grouped_per_funnel_entry(axis, split_at) {
                tally.add_events(case, entries.iter().copied(), number);
            } else {
                let steps = matcher.best_attempt(case, entries).steps;
                tally.add(axis.code_of_steps(case, steps, split_at), number);
            }
        };
        add_keys(entries);
        if let Some(periods) = periods {
            partition_by_key(entries, |at| periods.group_code(case, at), |_, part| add_keys(part));
        }
    });
    tally.into_keys(scope.log)
}

/// Visits each distinct key with the positions that have it, in ascending order.
fn partition_by_key<K: Ord + Copy>(
    positions: &[usize],
    key: impl Fn(usize) -> K,
    mut visit: impl FnMut(K, &[usize]),
) {
    let mut keyed = Vec::from_iter(positions.iter().map(|at| (key(*at), *at)));
    keyed.sort_unstable();
    let mut part = Vec::new();
    for same_key in keyed.chunk_by(|a, b| a.0 == b.0) {
        part.clear();
        part.extend(same_key.iter().map(|(_, at)| *at));
        visit(same_key[0].0, &part);
    }
}
