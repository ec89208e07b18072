//! Combines the tables of a formula's terms, cell by cell. A total is the formula of the terms'
//! totals.

use super::table::{Axis, AxisKey, AxisPosition, Table, check_size};
use super::{cell, headings, plain_heading};
use crate::dashboards::plan::CardPlan;
use crate::limits;
use sojourn_journey::language::expr::Formula;
use sojourn_proto::v1::{CardCell, CardHeading, CardResult, CardTerm, CardUnit};

pub(super) const BLANK_CELLS_WARNING: &str = "some cells are blank, because there are too many groups to list them all; add a filter or shorten the period";

/// `terms` has a table for each name in the formula, and `plan` is that of any term.
pub(in crate::dashboards) fn formula_table(
    formula: &Formula,
    text: &str,
    plan: &CardPlan,
    terms: impl Iterator<Item = Result<Table, String>>,
) -> Result<Table, String> {
    let mut rows = Axis::default();
    let mut columns = Axis::default();
    let mut tables = Vec::new();
    for table in terms {
        let table = table?;
        for (axis, of_term) in [(&mut rows, &table.rows), (&mut columns, &table.columns)] {
            axis.merge(of_term.0.iter().cloned());
            let missing = missing_periods(axis, plan);
            axis.merge(missing);
        }
        check_size(&rows, &columns, 1 + formula.names().len())?;
        tables.push(table);
    }

    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    if plan.card.split.is_none() {
        columns = Axis(vec![(AxisKey::Total, plain_heading(&text))]);
    }

    let places: Vec<(Vec<AxisPosition>, Vec<AxisPosition>)> = tables
        .iter()
        .map(|table| (table.rows.positions_of(&rows), table.columns.positions_of(&columns)))
        .collect();
    let at = |row: usize, column: usize| {
        let terms = tables
            .iter()
            .zip(&places)
            .map(|(table, (rows, columns))| table.cell(rows[row], columns[column]));
        evaluate(formula, terms)
    };
    let row = |row: usize| (0..columns.0.len()).map(|column| at(row, column)).collect();
    let cells: Vec<Vec<CardCell>> = (0..rows.0.len()).map(row).collect();

    let mut ranked = Vec::from_iter(rows.0.into_iter().zip(cells));
    let size =
        |cells: &[CardCell]| cells.last().and_then(|total| total.value).map_or(-1.0, f64::abs);
    ranked.sort_by(|((a, _), left), ((b, _), right)| match (a, b) {
        (AxisKey::Value(_), AxisKey::Value(_)) => size(right).total_cmp(&size(left)),
        _ => a.cmp(b),
    });
    let (rows, cells) = ranked.into_iter().unzip();

    let mut warnings = merge_term_remarks(formula, &tables, |card| &card.warnings);
    let mut all = places.iter().flat_map(|(a, b)| a.iter().chain(b));
    if all.any(|place| *place == AxisPosition::Unknown) {
        warnings.push(BLANK_CELLS_WARNING.to_owned());
    }
    let terms = formula.names().iter().zip(&tables).map(|(name, table)| CardTerm {
        name: name.clone(),
        metric: table.card.metric.clone(),
        config: table.card.config.clone(),
        ..Default::default()
    });
    let shared = tables.first().map(|table| table.card.clone());
    Ok(Table {
        card: CardResult {
            metric: text,
            warnings,
            notes: merge_term_remarks(formula, &tables, |card| &card.notes),
            terms: terms.collect(),
            ..shared.unwrap_or_default()
        },
        rows: Axis(rows),
        columns,
        cells,
        empty: vec![evaluate(formula, tables.iter().map(|t| t.empty.last()))],
    })
}

fn evaluate<'a>(formula: &Formula, terms: impl Iterator<Item = Option<&'a CardCell>>) -> CardCell {
    let terms: Vec<CardCell> = terms.map(|t| t.cloned().unwrap_or_default()).collect();
    let values: Vec<Option<f64>> = terms.iter().map(|term| term.value).collect();
    let untracked = terms.iter().any(|term| term.untracked);
    CardCell { terms, untracked, ..cell(formula.evaluate(&values), CardUnit::Number, None) }
}

/// The periods that are missing where one term's events end before another's begin.
fn missing_periods(axis: &Axis, plan: &CardPlan) -> Vec<(AxisKey, CardHeading)> {
    let mut missing = Vec::new();
    for (before, after) in axis.keys().zip(axis.keys().skip(1)) {
        if let AxisKey::Period(grain, first) = before
            && let AxisKey::Period(_, end) = after
        {
            let days = (1..).map(|count| grain.shift(*first, count)).take_while(|day| day < end);
            let entry =
                |day| (AxisKey::Period(*grain, day), headings::period_heading(plan, *grain, day));
            missing.extend(days.take(limits::MAX_CARD_EMPTY_PERIODS).map(entry));
        }
    }
    missing
}

/// The terms' warnings or notes. Each names the terms that have it, unless all do.
fn merge_term_remarks(
    formula: &Formula,
    tables: &[Table],
    of: fn(&CardResult) -> &[String],
) -> Vec<String> {
    let mut found = Vec::new();
    for remark in tables.iter().flat_map(|table| of(&table.card)) {
        let terms = formula
            .names()
            .iter()
            .zip(tables)
            .filter(|(_, table)| of(&table.card).contains(remark));
        let names = Vec::from_iter(terms.map(|(name, _)| name.as_str()));
        let text = match names.as_slice() {
            all if all.len() == tables.len() => remark.clone(),
            [one] => format!("in the term {one}, {remark}"),
            several => format!("in several terms ({}), {remark}", several.join(", ")),
        };
        if !found.contains(&text) {
            found.push(text);
        }
    }
    found
}
