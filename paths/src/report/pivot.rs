//! Pivot tables, which group events or whole cases into rows and columns.

use super::amounts::{Amount, AmountAudit, Sum};
use super::axis::{Axis, AxisLayout, AxisTally};
use super::counter::EventCounter;
use super::statistics::{share, spread};
use super::totals::CustomerNumbering;
use super::types::{self, AmountRule, PivotCell, PivotRow};
use super::{QueryScope, ReportError};
use crate::filter::Metric;
use crate::log::Case;
use crate::query::{Pivot, Query, Rank};

/// The most named rows and columns, unless they are periods.
const MAX_ROWS: usize = 200;
pub(super) const MAX_COLUMNS: usize = 60;

/// Counts the distinct numbers in an ascending sequence that starts at 1.
#[derive(Clone, Copy, Default)]
struct DistinctCounter {
    count: u32,
    last: u32,
}

impl DistinctCounter {
    /// Returns whether the number is new.
    fn add(&mut self, number: u32) -> bool {
        let is_new = std::mem::replace(&mut self.last, number) != number;
        self.count += u32::from(is_new);
        is_new
    }
}

#[derive(Clone, Default)]
struct Cell {
    cases: DistinctCounter,
    customers: DistinctCounter,
    converted: u32,
    ended: u32,
    in_progress: u32,
    dropped: u32,
    merged: u32,
    times: u64,
    value: Sum,
    /// Empty in totals, which read the waits of the cells that they cover.
    waits: Vec<i64>,
    durations: Vec<i64>,
}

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

impl Cell {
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
}

/// The cells, row by row. The last row and the last column hold the totals.
struct Grid {
    cells: Vec<Cell>,
    rows: usize,
    columns: usize,
    timings: bool,
    has_goals: bool,
    has_measure: bool,
    has_ends: bool,
    audit: AmountAudit,
}

impl Grid {
    fn index(&self, row: usize, column: usize) -> usize {
        row * (self.columns + 1) + column
    }

    /// Updates a cell and the totals that cover it. In a table without columns, `column` is that of
    /// the totals.
    fn update_cell_and_totals(
        &mut self,
        (row, column): (usize, usize),
        mut update: impl FnMut(&mut Cell),
    ) {
        let places = [
            self.index(row, column),
            self.index(self.rows, column),
            self.index(row, self.columns),
            self.index(self.rows, self.columns),
        ];
        let count = if column == self.columns { 2 } else { 4 };
        for place in &places[..count] {
            update(&mut self.cells[*place]);
        }
    }

    /// Counts the cases into a grid of this size. `place` gives the row and column of an event, and
    /// `varies` says whether they can differ within a case.
    fn count(
        scope: QueryScope<'_>,
        counter: &EventCounter,
        (rows, columns): (usize, usize),
        timings: bool,
        varies: bool,
        place: impl Fn(&Case<'_>, usize) -> (usize, usize),
    ) -> Grid {
        let goals = scope.goals();
        let exits = scope.explicit_exit_rules();
        let has_dropped = scope.drop_off_condition();
        let mut grid = Grid {
            cells: vec![Cell::default(); (rows + 1) * (columns + 1)],
            rows,
            columns,
            timings,
            has_goals: goals.is_some(),
            has_measure: counter.measure.is_some(),
            has_ends: exits.is_some(),
            audit: AmountAudit::default(),
        };

        let per_event = varies || timings || counter.filters_events();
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
                has_dropped: has_dropped(case),
                is_merged: case.is_merged(),
                amount: counter.path_amount(case).and_then(Amount::number),
                duration: timings.then(|| counter.duration(case)),
            };

            if per_event {
                let mut waited = 0;
                for counted in events {
                    let (row, column) = place(case, counted.located_by);
                    let is_last = counted.event + 1 == case.times.len();
                    grid.update_cell_and_totals((row, column), |cell| cell.add(&facts, 1, is_last));
                    if timings {
                        let index = grid.index(row, column);
                        let wait = counter.time_to_next_activity(case, counted.event, &mut waited);
                        grid.cells[index].waits.extend(wait);
                    }
                }
            } else {
                grid.update_cell_and_totals(place(case, 0), |cell| {
                    cell.add(&facts, case.times.len(), true)
                });
            }

            counter.for_each_amount(case, |counted, amount| {
                if let Some(amount) = amount.number() {
                    grid.update_cell_and_totals(place(case, counted.located_by), |cell| {
                        cell.value.add(amount, number)
                    });
                }
                if let Some(measure) = &counter.measure {
                    grid.audit.add(measure, case, counted.event, amount);
                }
            });
        });
        grid
    }

    fn cell(&mut self, row: usize, column: usize) -> Option<PivotCell> {
        let index = self.index(row, column);
        let cell = &self.cells[index];
        if cell.times == 0 {
            return None;
        }

        let cases = u64::from(cell.cases.count);
        let converted = u64::from(cell.converted);
        let merged = u64::from(cell.merged);
        let mut found = PivotCell {
            times: cell.times,
            cases,
            customers: cell.customers.count.into(),
            ended: cell.ended.into(),
            in_progress: self.has_ends.then_some(cell.in_progress.into()),
            dropped: (self.has_goals || self.has_ends).then_some(cell.dropped.into()),
            merged: (merged > 0).then_some(merged),
            converted: self.has_goals.then_some(converted),
            conversion: self.has_goals.then(|| share(converted, cases - merged)).flatten(),
            value: self.has_measure.then(|| cell.value.amounts()),
            wait: None,
            duration: None,
        };

        if self.timings {
            let covered = |at: usize, total: usize| if at == total { 0..=total } else { at..=at };
            let mut waits = Vec::with_capacity(cell.times as usize);
            for row in covered(row, self.rows) {
                for column in covered(column, self.columns) {
                    waits.extend_from_slice(&self.cells[self.index(row, column)].waits);
                }
            }
            found.wait = Some(spread(&mut waits));
            found.duration = Some(spread(&mut std::mem::take(&mut self.cells[index].durations)));
        }
        Some(found)
    }

    fn row(&mut self, row: usize) -> PivotRow {
        PivotRow {
            cells: (0..self.columns).map(|column| self.cell(row, column)).collect(),
            all: self.cell(row, self.columns),
        }
    }
}

pub(super) fn report(scope: QueryScope<'_>, options: &Pivot) -> Result<types::Pivot, ReportError> {
    let zone = options.time_zone.clone().unwrap_or_else(|| scope.query.zone());
    let counting = scope.query.pivot_counting_rules();
    let axis = |by| Axis::new(scope, by, &zone, counting.counts);
    let row_axis = axis(&options.rows);
    let column_axis = options.columns.as_ref().map(axis);
    let counter = EventCounter::new(scope, counting)?;

    let lay_out =
        |axis: &Axis, most| lay_out_ranked_axis(scope, &counter, axis, options.rank.as_ref(), most);
    let rows = lay_out(&row_axis, MAX_ROWS)?;
    let columns = column_axis
        .as_ref()
        .map(|axis| lay_out(axis, MAX_COLUMNS))
        .transpose()?
        .unwrap_or_default();
    let height = rows.entries.len();
    let width = columns.entries.len();

    let varies = row_axis.is_per_event() || column_axis.as_ref().is_some_and(Axis::is_per_event);
    let timings = options.timings.unwrap_or(true);
    let place = |case: &Case<'_>, at: usize| {
        let column =
            column_axis.as_ref().map(|axis| columns.entry_index(axis.group_code(case, at)));
        (rows.entry_index(row_axis.group_code(case, at)), column.unwrap_or(width))
    };
    let mut grid = Grid::count(scope, &counter, (height, width), timings, varies, place);

    Ok(types::Pivot {
        rows: rows.entries,
        columns: columns.entries,
        table: (0..height).map(|row| grid.row(row)).collect(),
        all: grid.row(height),
        amount_rule: grid
            .has_measure
            .then(|| if counter.sums_events { grid.audit.rule() } else { AmountRule::Path }),
    })
}

fn lay_out_ranked_axis(
    scope: QueryScope<'_>,
    counter: &EventCounter,
    axis: &Axis,
    rank: Option<&Rank>,
    limit: usize,
) -> Result<AxisLayout, ReportError> {
    let mut tally = AxisTally::new(axis);
    let mut number = 0;
    scope.for_each_case(|case| {
        number += 1;
        tally.add_events(
            case,
            counter.counted_events(case).map(|counted| counted.located_by),
            number,
        );
    });

    // A rank with its own measure takes the slower path, which validates that measure.
    let is_by_events = |rank: &Rank| rank.metric == Metric::Times && rank.measure.is_none();
    if axis.is_per_event() && rank.is_some_and(is_by_events) {
        tally.rank_by_events();
    } else if let Some((rank, codes)) = rank.zip(tally.rankable_codes()) {
        let measure = rank.measure.clone().or_else(|| scope.query.measure.clone());
        let query = Query { measure, ..scope.query.clone() };
        let counter =
            EventCounter::new(scope.with_query(&query), scope.query.pivot_counting_rules())?;

        let timings = matches!(rank.metric, Metric::Wait | Metric::Duration);
        let place = |case: &Case<'_>, at: usize| {
            let code = axis.group_code(case, at) as usize;
            (codes.partition_point(|other| *other < code), 0)
        };
        let mut grid =
            Grid::count(scope, &counter, (codes.len(), 0), timings, axis.is_per_event(), place);
        let scores = (0..codes.len())
            .map(|row| metric_value(grid.cell(row, 0)?, rank.metric))
            .map(|size| size.map_or(-1, |size| (size.abs() * 1e6) as i128));
        tally.scores = codes.iter().copied().zip(scores).collect();
    }
    Ok(tally.layout(scope, limit))
}

fn metric_value(cell: PivotCell, metric: Metric) -> Option<f64> {
    Some(match metric {
        Metric::Cases => cell.cases as f64,
        Metric::Customers => cell.customers as f64,
        Metric::Times => cell.times as f64,
        Metric::Ended => cell.ended as f64,
        Metric::Dropped => cell.dropped.unwrap_or(cell.ended) as f64,
        Metric::Converted => cell.converted? as f64,
        Metric::Conversion => cell.conversion?,
        Metric::Wait => cell.wait?.median?,
        Metric::Duration => cell.duration?.median?,
        Metric::Value => cell.value?.sum,
        Metric::Mean => cell.value?.mean?,
    })
}
