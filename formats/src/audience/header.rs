//! Finds the separator and header of a list of people. No mapping says which columns to expect, so
//! the content has to reveal them.

use super::extract_email_address;
use super::propose::is_identifier_heading;
use crate::table::MAX_PREAMBLE_ROWS;
use crate::table::header::{Fit, find_header};
use crate::table::list::{ListRows, Row};
use crate::unpack::Stream;
use std::collections::HashSet;

/// The maximum number of rows that [`first_rows`] returns.
const MAX_SAMPLE_ROWS: usize = 1_000;

pub(super) fn has_address(row: &Row) -> bool {
    row.cells.iter().any(|cell| extract_email_address(cell).is_some())
}

/// Scores a candidate separator. The right one leaves addresses in cells of their own, and gives
/// most rows the same width.
pub(super) fn score_separator(rows: &[Row]) -> (usize, usize) {
    let widths = || rows.iter().map(|row| row.cells.len()).filter(|w| *w > 1);
    let usual = widths().map(|width| (widths().filter(|w| *w == width).count(), width));
    // Splitting an unquoted list of addresses in one cell must not outweigh a regular table.
    let (regular, width) = usual.max().unwrap_or_default();
    (regular + rows.iter().filter(|row| has_address(row)).count(), width)
}

/// The index of the header, or of the first row of data if there is none. A row with all the
/// `headings` that the user has named takes precedence over the row where the table seems to start.
pub(super) fn find_list_header(rows: &[Row], headings: &[String]) -> Option<usize> {
    let has_headings = |row: &Row| {
        let cells: HashSet<String> = row.cells.iter().map(|cell| cell.to_lowercase()).collect();
        headings.iter().all(|heading| cells.contains(&heading.to_lowercase()))
    };
    let start = apparent_table_start(rows)?;

    find_header(0..rows.len(), |&index| match (index == start, has_headings(&rows[index])) {
        (true, true) => Fit::Certain,
        (false, true) if !has_address(&rows[index]) => Fit::Possible(2),
        (true, false) => Fit::Possible(1),
        (false, _) => Fit::No,
    })
}

/// Where the table starts, judging by its content alone. Titles have fewer cells than the table.
fn apparent_table_start(rows: &[Row]) -> Option<usize> {
    let widest = rows.iter().map(Row::filled_cell_count).max()?;
    let is_wide = |row: &Row| row.filled_cell_count() * 2 > widest;
    let is_header =
        |row: &Row| !has_address(row) && row.cells.iter().any(|cell| is_identifier_heading(cell));
    let Some(named) = rows.iter().position(|row| is_wide(row) && is_header(row)) else {
        return rows.iter().position(|row| is_wide(row) || has_address(row));
    };
    // Addresses in rows as wide as the table are data, even if a later cell happens to say "email".
    let is_data =
        |row: &Row| has_address(row) && row.filled_cell_count() >= rows[named].filled_cell_count();
    if rows[..named].iter().any(is_data) {
        return rows.iter().position(is_wide);
    }

    // "ID" can be Idaho, and "Email" the source of a lead. Unless identifiers follow, an earlier
    // row that spans the table is its header.
    let last_filled = |row: &Row| row.cells.iter().rposition(|cell| !cell.is_empty());
    let is_full = |row: &Row| {
        is_wide(row) && row.filled_cell_count() > 1 && last_filled(row) >= last_filled(&rows[named])
    };
    match rows[..named].iter().position(is_full) {
        Some(full) if !is_header_above_identifiers(&rows[named], &rows[named + 1..]) => Some(full),
        _ => Some(named),
    }
}

/// Whether a row has the heading of an identifier above values that mostly look like identifiers.
fn is_header_above_identifiers(row: &Row, below: &[Row]) -> bool {
    let is_identifier = |cell: &str| cell.contains(|c: char| c == '@' || c.is_ascii_digit());
    (0..row.cells.len()).filter(|column| is_identifier_heading(row.cell(*column))).any(|column| {
        let values = || below.iter().map(|row| row.cell(column)).filter(|cell| !cell.is_empty());
        values().filter(|cell| is_identifier(cell)).count() * 2 > values().count()
    })
}

/// Returns a table's header and first rows, stopping at the first row that cannot be parsed.
pub(crate) fn first_rows(text: Stream) -> Result<Vec<Vec<String>>, String> {
    let mut rest = ListRows::from_delimited_text(text, score_separator)?;
    let mut first = Vec::from_iter(rest.next().transpose()?);
    let mut rest = rest.map_while(Result::ok).fuse();
    first.extend(rest.by_ref().take(MAX_PREAMBLE_ROWS - 1));
    let Some(header) = find_list_header(&first, &[]) else {
        return Ok(Vec::new());
    };
    let width = first[header].cells.len().min(super::table::MAX_COLUMNS);
    let rows = first.into_iter().skip(header).chain(rest).take(MAX_SAMPLE_ROWS);
    Ok(rows.map(|row| row.cells.iter().take(width).cloned().collect()).collect())
}
