//! Pivot tables, which group events or whole cases into rows and columns.

use super::amounts::{Amount, Audit, Sum};
use super::axis::{Axis, Layout, Tally};
use super::counter::{Counted, Counter};
use super::statistics::{share, spread};
use super::totals::Customers;
use super::types::{self, AmountRule, PivotCell, PivotRow};
use super::{ReportError, Scope};
use crate::log::Case;
use crate::query::Pivot;

/// The most named rows and columns, unless they are periods.
const MAX_ROWS: usize = 200;
pub(super) const MAX_COLUMNS: usize = 60;

/// Counts the distinct numbers in an ascending sequence that starts at 1.
#[derive(Clone, Copy, Default)]
struct Distinct {
    count: u32,
    last: u32,
}

impl Distinct {
    /// Returns whether the number is new.
    fn add(&mut self, number: u32) -> bool {
        let is_new = std::mem::replace(&mut self.last, number) != number;
        self.count += u32::from(is_new);
        is_new
    }
}

#[derive(Clone, Default)]
struct Cell {
    cases: Distinct,
    customers: Distinct,
    converted: u32,
    ended: u32,
    in_progress: u32,
    times: u64,
    value: Sum,
    /// Empty in totals, which read the waits of the cells that they cover.
    waits: Vec<i64>,
    durations: Vec<i64>,
}

/// What a case adds to each cell in which it has an event.
struct Facts {
    number: u32,
    customer: u32,
    converted: bool,
    is_open: bool,
    /// `None` if amounts are summed per event.
    amount: Option<i128>,
    duration: Option<i64>,
}

impl Cell {
    fn add(&mut self, facts: &Facts, events: usize, has_last: bool) {
        self.times += events as u64;
        self.ended += u32::from(has_last);
        self.in_progress += u32::from(has_last && facts.is_open);
        if self.cases.add(facts.number) {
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
}

impl Grid {
    fn index(&self, row: usize, column: usize) -> usize {
        row * (self.columns + 1) + column
    }

    /// Updates a cell and the totals that cover it. In a table without columns, `column` is that of the totals.
    fn update(&mut self, (row, column): (usize, usize), mut update: impl FnMut(&mut Cell)) {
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

    /// Adds the events `from..to` of a case.
    fn add(
        &mut self,
        (row, column): (usize, usize),
        case: &Case<'_>,
        (from, to): (usize, usize),
        facts: &Facts,
    ) {
        let has_last = to == case.times.len();
        self.update((row, column), |cell| cell.add(facts, to - from, has_last));
        if self.timings {
            let times = &case.times[from..case.times.len().min(to + 1)];
            let waits = times.windows(2).map(|two| two[1] - two[0]);
            let index = self.index(row, column);
            self.cells[index].waits.extend(waits);
        }
    }

    fn cell(&mut self, row: usize, column: usize) -> Option<PivotCell> {
        let index = self.index(row, column);
        let cell = &self.cells[index];
        if cell.times == 0 {
            return None;
        }
        let (cases, converted) = (u64::from(cell.cases.count), u64::from(cell.converted));
        let mut found = PivotCell {
            times: cell.times,
            cases,
            customers: cell.customers.count.into(),
            ended: cell.ended.into(),
            in_progress: self.has_ends.then_some(cell.in_progress.into()),
            converted: self.has_goals.then_some(converted),
            conversion: self.has_goals.then(|| share(converted, cases)).flatten(),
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
            found.duration = Some(spread(&mut std::mem::take(
                &mut self.cells[index].durations,
            )));
        }
        Some(found)
    }

    fn row(&mut self, row: usize) -> PivotRow {
        PivotRow {
            cells: (0..self.columns)
                .map(|column| self.cell(row, column))
                .collect(),
            all: self.cell(row, self.columns),
        }
    }
}

pub(super) fn report(scope: Scope<'_>, asked: &Pivot) -> Result<types::Pivot, ReportError> {
    let log = scope.log;
    let zone = asked
        .time_zone
        .clone()
        .unwrap_or_else(|| scope.query.zone());
    let counting = scope.query.pivot_counting();
    let axis = |by| Axis::new(log, by, &zone, counting.counts);
    let (row_axis, column_axis) = (axis(&asked.rows), asked.columns.as_ref().map(axis));
    let counter = Counter::new(scope, counting)?;
    let (rows, columns) = layouts(scope, &counter, &row_axis, column_axis.as_ref());
    let (goals, exits) = (scope.goals(), scope.known_exits());
    let (height, width) = (rows.entries.len(), columns.entries.len());
    let mut grid = Grid {
        cells: vec![Cell::default(); (height + 1) * (width + 1)],
        rows: height,
        columns: width,
        timings: asked.timings.unwrap_or(true),
        has_goals: goals.is_some(),
        has_measure: counter.measure.is_some(),
        has_ends: exits.is_some(),
    };
    let per_event = counter.is_selective()
        || row_axis.is_per_event()
        || column_axis.as_ref().is_some_and(Axis::is_per_event);
    let (mut number, mut customers, mut audit) = (0, Customers::default(), Audit::default());
    scope.each(|case| {
        let mut events = counter.events(case).peekable();
        if events.peek().is_none() {
            return;
        }
        number += 1;
        let facts = Facts {
            number,
            customer: customers.number(case),
            converted: goals
                .as_ref()
                .is_some_and(|goals| goals.first(case.activities).is_some()),
            is_open: exits.as_ref().is_some_and(|exits| exits.is_open(case)),
            amount: counter.path_amount(case).and_then(Amount::number),
            duration: grid.timings.then(|| case.duration()),
        };
        let place = |at: usize| {
            let column = column_axis
                .as_ref()
                .map(|axis| columns.place(axis.code(case, at)));
            (rows.place(row_axis.code(case, at)), column.unwrap_or(width))
        };
        if per_event {
            for Counted { event, located_by } in events {
                grid.add(place(located_by), case, (event, event + 1), &facts);
            }
        } else {
            grid.add(place(0), case, (0, case.times.len()), &facts);
        }
        counter.each_amount(case, |Counted { event, located_by }, amount| {
            if let Some(amount) = amount.number() {
                grid.update(place(located_by), |cell| cell.value.add(amount, number));
            }
            if let Some(measure) = &counter.measure {
                audit.add(measure, case, event, amount);
            }
        });
    });
    Ok(types::Pivot {
        rows: rows.entries,
        columns: columns.entries,
        table: (0..height).map(|row| grid.row(row)).collect(),
        all: grid.row(height),
        amount_rule: grid.has_measure.then(|| match counter.sums_events {
            true => audit.rule(),
            false => AmountRule::Path,
        }),
    })
}

fn layouts(
    scope: Scope<'_>,
    counter: &Counter,
    rows: &Axis,
    columns: Option<&Axis>,
) -> (Layout, Layout) {
    let (mut rows, mut columns) = (Tally::new(rows), columns.map(Tally::new));
    let mut number = 0;
    scope.each(|case| {
        number += 1;
        let events = || counter.events(case).map(|counted| counted.located_by);
        rows.add_events(case, events(), number);
        if let Some(columns) = &mut columns {
            columns.add_events(case, events(), number);
        }
    });
    let columns = columns.map(|columns| columns.layout(scope, MAX_COLUMNS));
    (rows.layout(scope, MAX_ROWS), columns.unwrap_or_default())
}
