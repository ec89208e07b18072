//! Counts cases and events into the cells of a pivot table.

use crate::log::Case;
use crate::query::Query;
use crate::report::QueryScope;
use crate::report::amounts::{Amount, AmountAudit, Sum};
use crate::report::axis::Axis;
use crate::report::counter::EventCounter;
use crate::report::durations::Durations;
use crate::report::merge::merge_fields;
use crate::report::statistics::share;
use crate::report::totals::{CustomerNumbering, DistinctCounter};
use crate::report::types::PivotCell;

/// A row and a column.
type CellPosition = (usize, usize);

/// Which of the costlier metrics to count.
#[derive(Clone, Copy)]
pub(super) struct OptionalMetrics {
    pub timings: bool,
    pub drop_offs: bool,
}

#[derive(Clone, Default)]
pub(super) struct CellCounts {
    cases: DistinctCounter,
    customers: DistinctCounter,
    converted: u32,
    ended: u32,
    in_progress: u32,
    dropped: u32,
    merged: u32,
    times: u64,
    value: Sum,
    waits: Durations,
    durations: Durations,
}
merge_fields!(CellCounts {
    cases,
    customers,
    converted,
    ended,
    in_progress,
    dropped,
    merged,
    times,
    value,
    waits,
    durations
});

/// What a case adds to each cell in which it has an event.
struct CaseContribution {
    number: u32,
    customer: u32,
    converted: bool,
    is_open: bool,
    has_dropped: bool,
    is_merged: bool,
    /// `None` if amounts are summed per event.
    amount: Option<i128>,
    duration: Option<i64>,
}

impl CellCounts {
    fn add(&mut self, facts: &CaseContribution, events: usize, has_last: bool) {
        self.times += events as u64;
        self.ended += u32::from(has_last);
        self.in_progress += u32::from(has_last && facts.is_open);
        self.dropped += u32::from(has_last && facts.has_dropped);
        if self.cases.add(facts.number) {
            self.merged += u32::from(facts.is_merged);
            self.customers.add(facts.customer);
            self.converted += u32::from(facts.converted);
            if let Some(amount) = facts.amount {
                self.value.add(amount, facts.number);
            }
            self.durations.extend(facts.duration);
        }
    }

    /// Computes the cell's metrics, unless it has no events.
    pub fn finish(&mut self, query: &Query, metrics: OptionalMetrics) -> Option<PivotCell> {
        let has_goals = !query.goals.is_empty();
        let has_ends = query.ends.is_some();
        let cases = self.cases.count();
        let converted = u64::from(self.converted);
        let merged = u64::from(self.merged);
        (self.times > 0).then(|| PivotCell {
            times: self.times,
            cases,
            customers: self.customers.count(),
            ended: self.ended.into(),
            in_progress: has_ends.then_some(self.in_progress.into()),
            dropped: (has_goals || has_ends).then_some(self.dropped.into()),
            merged: (merged > 0).then_some(merged),
            converted: has_goals.then_some(converted),
            conversion: has_goals.then(|| share(converted, cases - merged)).flatten(),
            value: query.measure.is_some().then(|| self.value.amounts()),
            wait: metrics.timings.then(|| self.waits.spread()),
            duration: metrics.timings.then(|| self.durations.spread()),
        })
    }
}

#[derive(Clone, Default)]
pub(super) struct Grid {
    /// Row by row, as [`GridShape::index`] numbers them.
    pub cells: Vec<CellCounts>,
    pub audit: AmountAudit,
}
merge_fields!(Grid { cells, audit });

/// The axes and size of a grid. One more row and one more column hold the totals.
#[derive(Clone, Copy)]
pub(super) struct GridShape<'a> {
    pub row_axis: &'a Axis,
    pub column_axis: Option<&'a Axis>,
    pub rows: usize,
    pub columns: usize,
}

impl GridShape<'_> {
    pub fn index(self, row: usize, column: usize) -> usize {
        row * (self.columns + 1) + column
    }

    /// The indexes of a cell and of the totals that cover it. In a table without columns, `column`
    /// is that of the totals.
    #[inline]
    fn cell_and_total_indexes(
        self,
        (row, column): CellPosition,
    ) -> impl Iterator<Item = usize> + use<> {
        let indexes = [
            self.index(row, column),
            self.index(self.rows, column),
            self.index(row, self.columns),
            self.index(self.rows, self.columns),
        ];
        indexes.into_iter().take(if self.columns == 0 { 2 } else { 4 })
    }

    /// Merged repeats share one wait. It counts once for each value of a property, as it would with
    /// that value in `where`, and once across any other axis. Returns the cell or total within
    /// which it counts once.
    fn wait_deduplication_cell(self, (row, column): CellPosition) -> CellPosition {
        let splits_rows = self.row_axis.is_varying_property();
        let splits_columns = self.column_axis.is_some_and(Axis::is_varying_property);
        (
            if splits_rows { row } else { self.rows },
            if splits_columns { column } else { self.columns },
        )
    }

    /// Counts the cases. `locate` gives the row and column of an event.
    pub fn count_cells(
        self,
        scope: QueryScope<'_>,
        counter: &EventCounter,
        metrics: OptionalMetrics,
        locate: impl Fn(&Case<'_>, usize) -> Option<CellPosition>,
    ) -> Grid {
        let goals = scope.goals();
        let exits = metrics.drop_offs.then(|| scope.explicit_exit_rules()).flatten();
        let has_dropped = metrics.drop_offs.then(|| scope.drop_off_condition());
        let visits_each_event = metrics.timings
            || counter.filters_events()
            || self.row_axis.is_per_event()
            || self.column_axis.is_some_and(Axis::is_per_event);

        let mut cells = vec![CellCounts::default(); (self.rows + 1) * (self.columns + 1)];
        let mut waits =
            vec![WaitDeduplicator::default(); if metrics.timings { cells.len() } else { 0 }];
        let mut audit = AmountAudit::default();
        let mut number = 0;
        let mut customers = CustomerNumbering::default();
        scope.for_each_case(|case| {
            let mut events = counter.counted_events(case).peekable();
            if events.peek().is_none() {
                return;
            }

            number += 1;
            let facts = CaseContribution {
                number,
                customer: customers.number(case),
                converted: goals
                    .as_ref()
                    .is_some_and(|goals| goals.conversion_index(case).is_some()),
                is_open: exits.as_ref().is_some_and(|exits| exits.is_open(case)),
                has_dropped: has_dropped.as_ref().is_some_and(|has_dropped| has_dropped(case)),
                is_merged: case.is_merged(),
                amount: counter.path_amount(case).and_then(Amount::number),
                duration: metrics.timings.then(|| counter.duration(case)),
            };

            if visits_each_event {
                for counted in events {
                    let Some(position) = locate(case, counted.located_by) else { continue };
                    let is_last = counted.event + 1 == case.times.len();
                    for index in self.cell_and_total_indexes(position) {
                        cells[index].add(&facts, 1, is_last);
                    }
                    if metrics.timings {
                        let groups =
                            self.cell_and_total_indexes(self.wait_deduplication_cell(position));
                        for (index, group) in self.cell_and_total_indexes(position).zip(groups) {
                            let wait = waits[group].uncounted_wait_after_event(
                                counter,
                                case,
                                number,
                                counted.event,
                            );
                            cells[index].waits.extend(wait);
                        }
                    }
                }
            } else if let Some(position) = locate(case, 0) {
                for index in self.cell_and_total_indexes(position) {
                    cells[index].add(&facts, case.times.len(), true);
                }
            }

            counter.for_each_amount(case, |counted, amount| {
                if let Some(amount) = amount.number()
                    && let Some(position) = locate(case, counted.located_by)
                {
                    for index in self.cell_and_total_indexes(position) {
                        cells[index].value.add(amount, number);
                    }
                }
                if let Some(measure) = &counter.measure {
                    audit.add(measure, case, counted.event, amount);
                }
            });
        });
        Grid { cells, audit }
    }
}

/// The last event that a [`GridShape::wait_deduplication_cell`] has seen, and its wait.
#[derive(Clone, Copy, Default)]
struct WaitDeduplicator {
    case: u32,
    event: Option<usize>,
    wait: Option<i64>,
    /// The position at which the case's last counted wait ended.
    end: usize,
}

impl WaitDeduplicator {
    /// The wait after an event, unless an earlier repeat in the group has counted it. `number` is
    /// that of the case.
    #[inline]
    fn uncounted_wait_after_event(
        &mut self,
        counter: &EventCounter,
        case: &Case<'_>,
        number: u32,
        event: usize,
    ) -> Option<i64> {
        if self.case != number {
            *self = WaitDeduplicator { case: number, ..WaitDeduplicator::default() };
        }
        if self.event.replace(event) != Some(event) {
            self.wait = counter.time_to_next_activity(case, event, &mut self.end);
        }
        self.wait
    }
}
