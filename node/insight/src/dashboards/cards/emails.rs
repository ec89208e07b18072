//! Emails cards: how many emails were sent, what became of them, and the revenue that followed.

use super::formula::BLANK_CELLS_WARNING;
use super::table::{Axis, AxisKey, AxisPosition, Table};
use super::{cell, headings, plain_heading};
use crate::dashboards::conditions::strip_property_prefix;
use crate::dashboards::emails::{RATE_COLUMNS, REVENUE_COLUMN, purchase_window};
use crate::dashboards::plan::CardPlan;
use sojourn_journey::customers::broadcast::broadcast_of_journey;
use sojourn_proto::v1::{CardCell, CardResult, CardUnit, WarningCode};

const NO_OPENS_WARNING: &str = "no opens or clicks were recorded; check `tracking` in the contact policy, and `email.tracking`";

const UNTRACKED_NOTE: &str = "open and click rates leave out the emails that were not tracked";

const STORED_CREDIT_NOTE: &str = "conversions are orders, counted when they were placed, and each is credited to at most one email, as for journeys and broadcasts; revenue includes that after sending only";

/// `tables` has the table of each of the card's
/// [`column_plans`](crate::dashboards::emails::column_plans), whose plans are `plans`.
pub(in crate::dashboards) fn emails_table(
    plans: &[CardPlan],
    tables: &[Table],
) -> Result<Table, String> {
    // The first table gives two columns.
    let last = tables.get(REVENUE_COLUMN - 1).or(tables.last());
    let (Some(plan), Some(sent), Some(last)) = (plans.last(), tables.first(), last) else {
        return Err("a report is missing".to_owned());
    };

    let card = &plan.card;
    let mut rows = Axis::default();
    for table in tables {
        rows.merge(table.rows.0.iter().cloned());
    }
    let places = Vec::from_iter(tables.iter().map(|table| table.rows.positions_of(&rows)));
    let row = |at: usize| row_cells(tables, |part| places[part][at]);
    let mut all: Vec<Vec<CardCell>> = (0..rows.0.len()).map(row).collect();
    if plan.uses_stored_credit {
        mark_untracked_broadcasts(&rows, &mut all);
    }

    let mut columns = vec![plain_heading("Sent")];
    columns.extend(RATE_COLUMNS.iter().map(|(heading, ..)| plain_heading(*heading)));
    let mut notes = vec![
        "rates are shares of the emails that were sent, except that the bounce rate also includes those that failed"
            .to_owned(),
    ];
    if (0..sent.rows.0.len()).any(|row| count_untracked(sent, AxisPosition::At(row)) > 0.0) {
        notes.push(UNTRACKED_NOTE.to_owned());
    }
    if let Some(variable) = &card.variable {
        columns.extend([plain_heading("Conversions"), plain_heading("Revenue")]);
        columns.extend(plan.uses_stored_credit.then(|| plain_heading("After sending only")));
        notes.push(if plan.uses_stored_credit {
            STORED_CREDIT_NOTE.to_owned()
        } else {
            format!(
                "revenue is the {} of each {}, credited to the customer's last email if that was at most {} earlier, whether or not they opened it; it can differ from that of journeys and broadcasts",
                strip_property_prefix(variable),
                card.activities.join(" or "),
                purchase_window(card)
            )
        });
    }
    notes.extend(last.card.notes.iter().cloned());

    // The other rates would only repeat these, or report that no email has failed or been tracked.
    let unsubscribes = tables.get(RATE_COLUMNS.len() - 1).unwrap_or(sent);
    let of_emails = &unsubscribes.card.warnings;
    let mut warnings = of_emails.clone();
    let of_revenue = last.card.warnings.iter();
    warnings.extend(of_revenue.filter(|one| !of_emails.contains(one)).cloned());
    if places.iter().flatten().any(|at| *at == AxisPosition::Unknown) {
        warnings.push(BLANK_CELLS_WARNING.to_owned());
    }
    let mut warning_codes = Vec::new();
    if all.last().is_some_and(|total| total[1].value == Some(0.0) || total[1].untracked) {
        warnings.push(NO_OPENS_WARNING.to_owned());
        warning_codes.push(WarningCode {
            warning: NO_OPENS_WARNING.to_owned(),
            kind: "no_opens".to_owned(),
            name: String::new(),
        });
    }

    let row_heading = match card.by.as_deref().unwrap_or_default() {
        "event.full_name" => "Message".to_owned(),
        "event.journey" => "Journey".to_owned(),
        unit => headings::axis_title(unit),
    };
    Ok(Table {
        card: CardResult {
            metric: "Emails and their outcomes".to_owned(),
            row_heading,
            warnings,
            warning_codes,
            notes,
            ..sent.card.clone()
        },
        columns: Axis(AxisKey::numbered_keys(columns.len()).into_iter().zip(columns).collect()),
        rows,
        cells: all,
        empty: row_cells(tables, |_| AxisPosition::Empty),
    })
}

/// A broadcast earns revenue only through opens and clicks, so without tracking its revenue is
/// unknown.
fn mark_untracked_broadcasts(rows: &Axis, cells: &mut [Vec<CardCell>]) {
    for (key, cells) in rows.keys().zip(cells) {
        let is_broadcast =
            matches!(key, AxisKey::Value(name) if broadcast_of_journey(name).is_some());
        if is_broadcast && cells[1].untracked {
            cells.iter_mut().skip(1 + RATE_COLUMNS.len()).for_each(|cell| cell.untracked = true);
        }
    }
}

/// The emails in a row of a rate's table whose outcome is neither 0 nor 1.
fn count_untracked(table: &Table, row: AxisPosition) -> f64 {
    let position = table.columns.position_lookup();
    let count = |column: AxisKey| {
        table.cell(row, position(&column)).and_then(|cell| cell.value).unwrap_or_default()
    };
    let with_outcome = |outcome: &str| count(AxisKey::Value(outcome.to_owned()));
    count(AxisKey::Total) - with_outcome("0") - with_outcome("1")
}

/// One row, given its place in each table.
fn row_cells(tables: &[Table], row: impl Fn(usize) -> AxisPosition) -> Vec<CardCell> {
    let find = |part: usize, column: &AxisKey| {
        let table = &tables[part];
        let found = table.cell(row(part), table.columns.position_lookup()(column));
        found.cloned().unwrap_or_default()
    };

    let mut cells = vec![find(0, &AxisKey::Total)];
    for (part, table) in tables.iter().enumerate() {
        let mut total = find(part, &AxisKey::Total);
        if part >= RATE_COLUMNS.len() {
            // A purchase may come after the card's period, where the card's own configuration would
            // not find it.
            if let Some(records) = &mut total.records {
                records.config.clone_from(&table.card.config);
            }
            cells.push(total);
            continue;
        }

        let counted = find(part, &AxisKey::Value("1".to_owned()));
        let untracked = count_untracked(table, row(part));
        let tracked = total.value.map(|all| all - untracked).filter(|tracked| *tracked > 0.0);
        let rate = counted.value.zip(tracked).map(|(counted, tracked)| counted / tracked);

        let mut share = cell(rate, CardUnit::Share, counted.records);
        if untracked <= 0.0 {
            share.base = total.records;
        } else if tracked.is_none() {
            // Programs expect a number in every row that has emails.
            share.value = Some(0.0);
            share.untracked = true;
        }
        cells.push(share);
    }
    cells
}
