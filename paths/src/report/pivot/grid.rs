//! Counts cases and events into the cells of a pivot table.

use super::distinct::{DistinctValues, ValueHasher};
use crate::log::Case;
use crate::property::Property;
use crate::query::Query;
use crate::report::QueryScope;
use crate::report::amounts::{Amount, AmountAudit, Sum};
use crate::report::axis::Axis;
use crate::report::counter::{CountedEvent, EventCounter};
use crate::report::durations::Durations;
use crate::report::merge::merge_fields;
use crate::report::statistics::share;
use crate::report::totals::{CustomerNumbering, DistinctCounter};
use crate::report::types::PivotCell;

/// A row and a column.
type CellPosition = (usize, usize);

/// Which of the costlier metrics to count.
#[derive(Clone, Copy)]
pub(super) struct OptionalMetrics<'a> {
    pub timings: bool,
    pub drop_offs: bool,
    /// The property whose different values to count.
    pub distinct: Option<&'a Property>,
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
    distinct: DistinctValues,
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
    distinct,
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
    pub fn finish(&mut self, query: &Query, metrics: OptionalMetrics<'_>) -> Option<PivotCell> {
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
            distinct: metrics.distinct.map(|_| self.distinct.count()),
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

    /// Counts the cases. `locate` gives the row and column of an event's item.
    pub fn count_cells(
        self,
        scope: QueryScope<'_>,
        counter: &EventCounter,
        metrics: OptionalMetrics<'_>,
        locate: impl Fn(&Case<'_>, usize, usize) -> Option<CellPosition>,
    ) -> Grid {
        let goals = scope.goals();
        let exits = metrics.drop_offs.then(|| scope.explicit_exit_rules()).flatten();
        let has_dropped = metrics.drop_offs.then(|| scope.drop_off_condition());
        let visits_each_event = metrics.timings
            || metrics.distinct.is_some()
            || counter.filters_events()
            || self.row_axis.is_per_event()
            || self.column_axis.is_some_and(Axis::is_per_event);

        let size = (self.rows + 1) * (self.columns + 1);
        let mut tally = GridTally {
            shape: self,
            counter,
            locate,
            values: metrics.distinct.map(|property| ValueHasher::new(scope, property)),
            grid: Grid { cells: vec![CellCounts::default(); size], audit: AmountAudit::default() },
            waits: vec![WaitDeduplicator::default(); if metrics.timings { size } else { 0 }],
            visits: CellVisits::new(if counter.reads_items() { size } else { 0 }),
        };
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
                events.for_each(|counted| tally.add_event(case, counted, &facts));
            } else {
                tally.add_whole_case(case, &facts);
            }
            counter.for_each_amount(case, |counted, amount| {
                tally.add_amount(case, counted, amount, number);
            });
        });
        tally.grid
    }
}

/// A grid that is being counted.
struct GridTally<'a, L> {
    shape: GridShape<'a>,
    counter: &'a EventCounter,
    locate: L,
    values: Option<ValueHasher>,
    grid: Grid,
    /// Empty unless timings are counted.
    waits: Vec<WaitDeduplicator>,
    visits: CellVisits,
}

impl<L: Fn(&Case<'_>, usize, usize) -> Option<CellPosition>> GridTally<'_, L> {
    /// Adds a case whose events all count, and are in the same cell.
    fn add_whole_case(&mut self, case: &Case<'_>, facts: &CaseContribution) {
        let Some(position) = (self.locate)(case, 0, 0) else { return };
        for index in self.shape.cell_and_total_indexes(position) {
            self.grid.cells[index].add(facts, case.times.len(), true);
        }
    }

    #[inline]
    fn add_event(&mut self, case: &Case<'_>, counted: CountedEvent, facts: &CaseContribution) {
        let shape = self.shape;
        let counter = self.counter;
        let is_last = counted.event + 1 == case.times.len();
        self.visits.start_next();

        for item in counter.counted_items(case, counted) {
            let Some(position) = (self.locate)(case, counted.located_by, item) else { continue };
            let value = self.values.as_ref().and_then(|all| all.read(case, counted.event, item));
            for (place, index) in shape.cell_and_total_indexes(position).enumerate() {
                let cell = &mut self.grid.cells[index];
                if let Some(value) = value {
                    cell.distinct.add(value);
                }
                if !self.visits.is_first(index) {
                    continue;
                }

                cell.add(facts, 1, is_last);
                if !self.waits.is_empty() {
                    let group = shape.wait_deduplication_cell(position);
                    let group = shape.cell_and_total_indexes(group).nth(place).unwrap_or(index);
                    cell.waits.extend(self.waits[group].uncounted_wait_after_event(
                        counter,
                        case,
                        facts.number,
                        counted.event,
                    ));
                }
            }
        }
    }

    /// `number` is that of the case.
    #[inline]
    fn add_amount(&mut self, case: &Case<'_>, counted: CountedEvent, amount: Amount, number: u32) {
        let counter = self.counter;
        if let Some(measure) = &counter.measure {
            self.grid.audit.add(measure, case, counted.event, amount);
        }
        let Some(amount) = amount.number() else { return };

        self.visits.start_next();
        for item in counter.counted_items(case, counted) {
            let Some(position) = (self.locate)(case, counted.located_by, item) else { continue };
            for index in self.shape.cell_and_total_indexes(position) {
                if self.visits.is_first(index) {
                    self.grid.cells[index].value.add(amount, number);
                }
            }
        }
    }
}

/// Makes an event or amount count once in a cell that several of its items lead to.
struct CellVisits {
    /// The number of what is being added.
    current: u64,
    /// The number of what each cell last got. Empty if events have no items.
    latest: Vec<u64>,
}

impl CellVisits {
    fn new(cells: usize) -> CellVisits {
        CellVisits { current: 0, latest: vec![0; cells] }
    }

    fn start_next(&mut self) {
        self.current += 1;
    }

    #[inline]
    fn is_first(&mut self, cell: usize) -> bool {
        let current = self.current;
        self.latest.get_mut(cell).is_none_or(|latest| std::mem::replace(latest, current) != current)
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
