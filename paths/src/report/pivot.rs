//! Pivot tables, which group events or whole cases into rows and columns.

use super::axis::{Axis, Layout, Tally};
use super::scope::Sum;
use super::statistics::{share, spread};
use super::types::{self, PivotCell, PivotRow};
use super::{ReportError, Scope, matching_or_all};
use crate::log::Case;
use crate::query::Pivot;

/// The most named rows and columns, unless they are periods.
const MAX_ROWS: usize = 200;
pub(super) const MAX_COLUMNS: usize = 60;

#[derive(Clone, Default)]
struct Cell {
    /// The number of the last case that was counted.
    case: u32,
    cases: u32,
    converted: u32,
    ended: u32,
    times: u64,
    value: Sum,
    /// The last case that added an amount to `value`.
    valued_case: u32,
    /// Empty in totals, which read the waits of the cells that they cover.
    waits: Vec<i64>,
    durations: Vec<i64>,
}

/// What a case adds to each cell in which it has an event.
struct Facts {
    number: u32,
    converted: bool,
    /// Added once for the case.
    amount: Option<i128>,
    /// Added for the current event instead, in a table of certain activities.
    event_amount: Option<i128>,
    duration: Option<i64>,
}

impl Cell {
    fn add(&mut self, facts: &Facts, events: usize, has_last: bool) {
        self.times += events as u64;
        self.ended += u32::from(has_last);
        if let Some(amount) = facts.event_amount {
            let is_first = std::mem::replace(&mut self.valued_case, facts.number) != facts.number;
            self.value.add_one_of_several(amount, is_first);
        }
        if std::mem::replace(&mut self.case, facts.number) != facts.number {
            self.cases += 1;
            self.converted += u32::from(facts.converted);
            self.value.add(facts.amount);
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
}

impl Grid {
    fn index(&self, row: usize, column: usize) -> usize {
        row * (self.columns + 1) + column
    }

    /// Adds the events `from..to` of a case. In a table without columns, `column` is that of the totals.
    fn add(
        &mut self,
        (row, column): (usize, usize),
        case: &Case<'_>,
        (from, to): (usize, usize),
        facts: &Facts,
    ) {
        let places = [
            self.index(row, column),
            self.index(self.rows, column),
            self.index(row, self.columns),
            self.index(self.rows, self.columns),
        ];
        let count = if column == self.columns { 2 } else { 4 };
        for place in &places[..count] {
            self.cells[*place].add(facts, to - from, to == case.times.len());
        }
        if self.timings {
            let times = &case.times[from..case.times.len().min(to + 1)];
            let waits = times.windows(2).map(|two| two[1] - two[0]);
            self.cells[places[0]].waits.extend(waits);
        }
    }

    fn cell(&mut self, row: usize, column: usize) -> Option<PivotCell> {
        let index = self.index(row, column);
        let cell = &self.cells[index];
        if cell.times == 0 {
            return None;
        }
        let (cases, converted) = (u64::from(cell.cases), u64::from(cell.converted));
        let mut found = PivotCell {
            times: cell.times,
            cases,
            ended: cell.ended.into(),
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
    let row_axis = Axis::new(log, &asked.rows, &zone);
    let column_axis = asked.columns.as_ref().map(|by| Axis::new(log, by, &zone));
    let counted = matching_or_all(log, &asked.activities);
    let (rows, columns) = layouts(scope, &counted, &row_axis, column_axis.as_ref());
    let (goals, measure) = (scope.goals(), scope.measure()?);
    let (height, width) = (rows.entries.len(), columns.entries.len());
    let mut grid = Grid {
        cells: vec![Cell::default(); (height + 1) * (width + 1)],
        rows: height,
        columns: width,
        timings: asked.timings.unwrap_or(true),
        has_goals: goals.is_some(),
        has_measure: measure.is_some(),
    };
    let per_event = !asked.activities.is_empty()
        || row_axis.is_per_event()
        || column_axis.as_ref().is_some_and(Axis::is_per_event);
    let (of_cases, of_events) = match asked.activities.is_empty() {
        true => (measure.as_ref(), None),
        false => (None, measure.as_ref()),
    };
    let mut number = 0;
    log.each(|case| {
        number += 1;
        let mut facts = Facts {
            number,
            converted: goals
                .as_ref()
                .is_some_and(|goals| goals.first(case.activities).is_some()),
            amount: of_cases.and_then(|measure| measure.amount(case)),
            event_amount: None,
            duration: grid.timings.then(|| case.duration()),
        };
        let place = |at: usize| {
            let column = column_axis
                .as_ref()
                .map(|axis| columns.place(axis.code(case, at)));
            (rows.place(row_axis.code(case, at)), column.unwrap_or(width))
        };
        if per_event {
            for at in events(case, &counted) {
                facts.event_amount = of_events.and_then(|measure| measure.amount_at(case, at));
                grid.add(place(at), case, (at, at + 1), &facts);
            }
        } else {
            grid.add(place(0), case, (0, case.times.len()), &facts);
        }
    });
    Ok(types::Pivot {
        rows: rows.entries,
        columns: columns.entries,
        table: (0..height).map(|row| grid.row(row)).collect(),
        all: grid.row(height),
    })
}

/// The positions of the events that count.
fn events(case: &Case<'_>, counted: &[bool]) -> impl DoubleEndedIterator<Item = usize> {
    (0..case.activities.len()).filter(move |at| counted[case.activities[*at] as usize])
}

fn layouts(
    scope: Scope<'_>,
    counted: &[bool],
    rows: &Axis,
    columns: Option<&Axis>,
) -> (Layout, Layout) {
    let (mut rows, mut columns) = (Tally::new(rows), columns.map(Tally::new));
    let mut number = 0;
    scope.log.each(|case| {
        number += 1;
        rows.add_events(case, events(case, counted), number);
        if let Some(columns) = &mut columns {
            columns.add_events(case, events(case, counted), number);
        }
    });
    let columns = columns.map(|columns| columns.layout(scope, MAX_COLUMNS));
    (rows.layout(scope, MAX_ROWS), columns.unwrap_or_default())
}
