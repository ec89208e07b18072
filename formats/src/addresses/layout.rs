//! Finds the header and the address columns of a suppression file.

use super::EMAIL_COLUMNS;
use crate::audience::snake_case;
use crate::cells::reject_rounded_id;
use crate::consent::{Channel, address_channel};
use crate::table::MAX_PREAMBLE_ROWS;
use crate::table::header::{Fit, find_header};
use crate::table::list::Row;
use crate::values::{fold, squash};
use sojourn_journey::data::phone::Phone;

pub(super) struct AddressLayout {
    /// Empty if the file has no header.
    pub headings: Vec<String>,
    /// The number of rows before the data.
    pub start: usize,
    /// The main column of addresses, followed by any further columns of phone numbers.
    pub addresses: Vec<usize>,
}

impl AddressLayout {
    /// `column` is the heading that the user has chosen, or empty.
    pub fn find(first: &[Row], column: &str) -> Result<AddressLayout, String> {
        let is_wanted = |cell: &str| squash(&fold(cell)) == squash(&fold(column));
        let is_heading = |cell: &str| match column {
            "" => {
                is_email_heading(cell)
                    || squash(cell) == "address"
                    || address_channel(cell).is_some()
            }
            _ => is_wanted(cell),
        };
        let has_address = |row: &Row| row.cells.iter().any(|cell| is_address(cell));

        let data = first.iter().position(has_address);
        let header = find_header(first.iter().enumerate(), |&(index, row)| {
            if has_address(row) {
                Fit::Data
            } else if row.cells.iter().any(|cell| is_heading(cell)) {
                // A title can say "Emails" too, but it is narrower than the header, or above it.
                Fit::Possible((row.filled_cell_count(), index))
            } else {
                Fit::No
            }
        });

        if let Some((row, Row { cells: headings, .. })) = header {
            let table = Table { headings, rows: &first[row + 1..] };
            let addresses = match column {
                "" => table.address_columns()?,
                _ => {
                    let named = table.columns_with_heading(&is_wanted).into_iter();
                    Vec::from_iter(table.at_most_one_column(
                        named.filter(|n| data.is_none() || table.may_hold_addresses(*n)).collect(),
                    )?)
                }
            };
            if !addresses.is_empty() {
                return Ok(AddressLayout { headings: headings.clone(), start: row + 1, addresses });
            }
        }

        if !column.is_empty() {
            return Err(format!("the file has no column {column:?} with addresses in it"));
        }

        let missing = format!(
            "no email address or phone number was found in the first {MAX_PREAMBLE_ROWS} rows; if there is a column of them, name it with --column"
        );
        let start = data.ok_or(&missing)?;
        let headings = first[..start].last().map(|row| row.cells.clone()).unwrap_or_default();
        let table = Table { headings: &headings, rows: &first[start..] };
        let addresses = table.address_columns()?;
        if addresses.is_empty() {
            return Err(missing);
        }

        let headings = if headings.len() > 1 { headings } else { Vec::new() };
        Ok(AddressLayout { headings, start, addresses })
    }
}

struct Table<'a> {
    headings: &'a [String],
    rows: &'a [Row],
}

impl Table<'_> {
    fn values(&self, column: usize) -> impl Iterator<Item = &str> {
        self.rows
            .iter()
            .filter_map(move |row| row.cells.get(column))
            .map(String::as_str)
            .filter(|cell| !cell.is_empty())
    }

    fn columns_with_heading(&self, test: &dyn Fn(&str) -> bool) -> Vec<usize> {
        (0..self.headings.len()).filter(|n| test(&self.headings[*n])).collect()
    }

    fn columns_with_value(&self, test: &dyn Fn(&str) -> bool) -> Vec<usize> {
        let width = self.rows.iter().map(|row| row.cells.len()).max();
        (0..width.unwrap_or(0)).filter(|n| self.values(*n).any(test)).collect()
    }

    /// A column that starts out empty may have addresses further down.
    fn may_hold_addresses(&self, column: usize) -> bool {
        self.values(column).next().is_none() || self.values(column).any(is_address)
    }

    fn at_most_one_column(&self, columns: Vec<usize>) -> Result<Option<usize>, String> {
        if columns.len() < 2 {
            return Ok(columns.first().copied());
        }
        let names = columns.iter().map(|n| {
            let heading = self.headings.get(*n).map(String::as_str);
            format!("{:?}", heading.or_else(|| self.values(*n).next()).unwrap_or_default())
        });
        let names = Vec::from_iter(names).join(", ");
        Err(format!("several columns could hold the addresses ({names}): name one with --column"))
    }

    fn address_columns(&self) -> Result<Vec<usize>, String> {
        let filled = self.columns_with_value(&is_address);
        let with_addresses = |test: &dyn Fn(&str) -> bool| {
            Vec::from_iter(
                self.columns_with_heading(test)
                    .into_iter()
                    .filter(|n| filled.is_empty() || filled.contains(n)),
            )
        };

        let mut phones =
            self.columns_with_heading(&|heading| address_channel(heading) == Some(Channel::Phone));
        // A column called "SMS" may hold yes and no instead.
        phones.retain(|n| {
            self.may_hold_addresses(*n)
                || !["sms", "whatsapp"].contains(&squash(&self.headings[*n]).as_str())
        });

        let mut unnamed = self.columns_with_value(&is_email);
        // Next to a column of phone numbers, an address under another heading may be a colleague's.
        unnamed.retain(|n| {
            phones.is_empty()
                || phones.contains(n)
                || !self.headings.get(*n).is_some_and(|h| is_staff_heading(h))
        });

        let candidates = [
            with_addresses(&is_email_heading),
            with_addresses(&|heading| address_channel(heading) == Some(Channel::Email)),
            with_addresses(&|heading| squash(heading) == "address"),
            unnamed,
            self.columns_with_heading(&is_email_heading)
                .into_iter()
                .filter(|n| self.may_hold_addresses(*n))
                .collect(),
        ];
        let main = self.at_most_one_column(
            candidates.into_iter().find(|columns| !columns.is_empty()).unwrap_or_default(),
        )?;

        if phones.is_empty() && (main.is_none() || self.headings.len() < 2) {
            // Digits alone may be an ID, so they count only if the file has nothing else.
            let mut found = self.columns_with_value(&|cell| {
                is_phone(cell) && !cell.bytes().all(|b| b.is_ascii_digit())
            });
            if found.is_empty() && main.is_none() {
                found = filled.clone();
                found.retain(|n| {
                    !self
                        .headings
                        .get(*n)
                        .is_some_and(|h| snake_case(h).split('_').any(|word| word == "id"))
                });
            }
            found.retain(|n| Some(*n) != main);
            phones.extend(self.at_most_one_column(found)?);
        }

        phones.retain(|n| Some(*n) != main);
        Ok(main.into_iter().chain(phones).collect())
    }
}

/// Scores a candidate separator by how many rows have an address in a cell of its own, and then by
/// the number of cells.
pub(super) fn score_separator(rows: &[Row]) -> (usize, usize) {
    let with_address = rows.iter().filter(|row| row.cells.iter().any(|cell| is_address(cell)));
    (with_address.count(), rows.iter().map(|row| row.cells.len()).sum())
}

/// Fails if a multi-line cell has an address after its first line. Two stray quotes have then
/// probably merged several rows into one cell, and the opt-outs in those rows would be lost.
pub(super) fn check_stray_quotes(row: &Row, separator: u8) -> Result<(), String> {
    let mut parts = row
        .cells
        .iter()
        .flat_map(|cell| cell.lines().skip(1))
        .flat_map(|rest| rest.split(char::from(separator)));
    if parts.any(|part| part.contains(['@', '+']) && is_address(part)) {
        Err(format!("line {} has a quote that is not closed", row.line))
    } else {
        Ok(())
    }
}

fn is_email_heading(heading: &str) -> bool {
    EMAIL_COLUMNS.contains(&squash(heading).as_str())
}

fn is_staff_heading(heading: &str) -> bool {
    let is_role =
        |word| matches!(word, "owner" | "by" | "agent" | "rep" | "actor" | "manager" | "assigned");
    snake_case(heading).split('_').any(is_role)
}

fn is_address(cell: &str) -> bool {
    is_email(cell) || is_phone(cell)
}

fn is_email(cell: &str) -> bool {
    let bare = cell.strip_suffix('>').and_then(|rest| rest.rsplit('<').next()).unwrap_or(cell);
    bare.matches('@').count() == 1 && !bare.contains([' ', ',', ';', '\t', '|'])
}

/// Also true for a number that a spreadsheet has rounded, so that its row gets an explanation.
fn is_phone(cell: &str) -> bool {
    let lengths = Vec::from_iter(cell.split(['-', '/', '.']).map(str::len));
    let is_date = matches!(lengths[..], [4, 1..=2, 1..=2] | [1..=2, 1..=2, 4]);
    let is_number = !cell.contains([',', '\t', '|']) && Phone::read(cell).is_some();
    (is_number && !is_date && cell.parse::<std::net::Ipv4Addr>().is_err())
        || is_rounded_number(cell)
}

pub(super) fn is_rounded_number(cell: &str) -> bool {
    cell.contains('+')
        && reject_rounded_id(&cell.trim_start_matches('+').to_ascii_uppercase()).is_err()
}
