//! Pivot tables, which group events or whole cases into rows and columns. A first fold chooses the
//! rows and columns, and a second counts their cells.

mod distinct;
mod grid;

use super::axis::{Axis, AxisKeys, AxisLayout, AxisTally};
use super::counter::EventCounter;
use super::types::{self, AmountRule, PivotCell, PivotRow};
use super::{QueryScope, ReportError};
use crate::filter::Metric;
use crate::log::Case;
use crate::query::{Pivot, Query, Rank};
use grid::{CellCounts, GridShape, OptionalMetrics};
use std::collections::HashMap;
use std::sync::Arc;

/// The most named rows and columns, unless they are periods.
const MAX_ROWS: usize = 200;
pub(super) const MAX_COLUMNS: usize = 60;

pub(super) fn report(scope: QueryScope<'_>, options: &Pivot) -> Result<types::Pivot, ReportError> {
    let zone = options.time_zone.clone().unwrap_or_else(|| scope.query.zone());
    let counting = scope.query.pivot_counting_rules();
    let axis = |by| Axis::new(scope, by, &zone, counting.counts);
    let row_axis = axis(&options.rows);
    let column_axis = options.columns.as_ref().map(axis);
    let counter = EventCounter::new(scope, counting)?;

    let lay_out = |name: &str, axis: &Axis, limit| {
        lay_out_axis(scope.with_namespace(name), &counter, axis, options.rank.as_ref(), limit)
    };
    let rows = lay_out("rows", &row_axis, MAX_ROWS);
    let columns = column_axis.as_ref().map(|axis| lay_out("columns", axis, MAX_COLUMNS));
    let rows = rows?;
    let columns = columns.transpose()?.unwrap_or_default();

    let shape = GridShape {
        row_axis: &row_axis,
        column_axis: column_axis.as_ref(),
        rows: rows.entries.len(),
        columns: columns.entries.len(),
    };
    let metrics = OptionalMetrics {
        timings: options.timings.unwrap_or(true),
        drop_offs: true,
        distinct: options.distinct.as_ref(),
    };
    let mut grid = scope.fold("cells", || {
        let row_finder = rows.entry_finder(&row_axis, scope.log);
        let column_finder =
            shape.column_axis.map(|axis| (axis, columns.entry_finder(axis, scope.log)));
        shape.count_cells(scope, &counter, metrics, |case, event, item| {
            let code = |axis: &Axis| axis.group_code_of_item(case, event, item);
            let column = match &column_finder {
                Some((axis, finder)) => finder.entry_index(code(axis))?,
                None => 0,
            };
            Some((row_finder.entry_index(code(&row_axis))?, column))
        })
    })?;

    let amount_rule = if counter.sums_events { grid.audit.rule() } else { AmountRule::Path };
    let mut finish_row = |row: usize| {
        let mut finish_cell =
            |column: usize| grid.cells[shape.index(row, column)].finish(scope.query, metrics);
        let all = finish_cell(shape.columns);
        PivotRow { cells: (0..shape.columns).map(finish_cell).collect(), all }
    };
    Ok(types::Pivot {
        rows: rows.entries.clone(),
        columns: columns.entries.clone(),
        all: finish_row(shape.rows),
        table: (0..shape.rows).map(finish_row).collect(),
        amount_rule: counter.measure.is_some().then_some(amount_rule),
    })
}

fn lay_out_axis(
    scope: QueryScope<'_>,
    counter: &EventCounter,
    axis: &Axis,
    rank: Option<&Rank>,
    limit: usize,
) -> Result<Arc<AxisLayout>, ReportError> {
    let count_keys = || tally_axis(scope, counter, axis).into_keys(scope.log);
    match rank.filter(|_| axis.is_rankable()) {
        None => scope.fold_and_finish("keys", count_keys, |keys| keys.layout(axis, scope, limit)),
        // A rank with its own measure takes the slower path, which validates that measure.
        // So do items, several of which can have one key.
        Some(Rank { metric: Metric::Times, measure: None })
            if axis.is_per_event() && !counter.reads_items() =>
        {
            let by_events =
                |keys: AxisKeys| keys.ranked_layout(limit, &mut |_, events| events.into());
            scope.fold_and_finish("keys", count_keys, by_events)
        }
        Some(rank) => lay_out_axis_by_metric(scope, axis, rank, limit),
    }
}

/// Computes the metric for every key, and lists the keys with the largest.
fn lay_out_axis_by_metric(
    scope: QueryScope<'_>,
    axis: &Axis,
    rank: &Rank,
    limit: usize,
) -> Result<Arc<AxisLayout>, ReportError> {
    let counts_values = rank.metric == Metric::Distinct;
    let own = rank.measure.as_ref().map(|name| scope.query.property(name));
    let distinct = own.or_else(|| scope.query.pivot.as_ref()?.distinct.clone());
    let measure =
        rank.measure.clone().filter(|_| !counts_values).or_else(|| scope.query.measure.clone());
    let query = Query { measure, ..scope.query.clone() };
    let counter = EventCounter::new(scope.with_query(&query), scope.query.pivot_counting_rules())?;
    let metrics = OptionalMetrics {
        timings: matches!(rank.metric, Metric::Wait | Metric::Duration),
        drop_offs: rank.metric == Metric::Dropped,
        distinct: distinct.as_ref().filter(|_| counts_values),
    };

    let count_keys = || {
        let tally = tally_axis(scope, &counter, axis);
        let codes = tally.codes();
        let shape = GridShape { row_axis: axis, column_axis: None, rows: codes.len(), columns: 0 };
        let locate = |case: &Case<'_>, event: usize, item: usize| {
            let code = axis.group_code_of_item(case, event, item) as usize;
            Some((codes.binary_search(&code).ok()?, 0))
        };
        let grid = shape.count_cells(scope, &counter, metrics, locate);

        let texts = axis.keys_by_code(scope.log);
        let keys = codes.iter().map(|code| Box::<str>::from(texts[*code]));
        let cells: HashMap<Box<str>, CellCounts> = keys.zip(grid.cells).collect();
        (tally.into_keys(scope.log), cells)
    };
    scope.fold_and_finish("keys", count_keys, |(keys, mut cells)| {
        keys.ranked_layout(limit, &mut |key, _| {
            let cell = cells.get_mut(key).and_then(|cell| cell.finish(&query, metrics));
            let size = cell.and_then(|cell| metric_value(cell, rank.metric));
            size.map_or(-1, |size| (size.abs() * 1e6) as i128)
        })
    })
}

fn tally_axis<'a>(scope: QueryScope<'_>, counter: &EventCounter, axis: &'a Axis) -> AxisTally<'a> {
    let mut tally = AxisTally::new(axis);
    let mut number = 0;
    scope.for_each_case(|case| {
        number += 1;
        let events = counter.counted_events(case);
        if !matches!(axis, Axis::Item(_)) {
            return tally.add_events(case, events.map(|counted| counted.located_by), number);
        }
        for counted in events {
            for item in counter.counted_items(case, counted) {
                tally.add(axis.group_code_of_item(case, counted.located_by, item), number);
            }
        }
    });
    tally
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
        Metric::Distinct => cell.distinct?.count as f64,
    })
}
