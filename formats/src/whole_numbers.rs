//! Reads IDs such as `1001.0` as whole numbers. pandas writes a column of whole numbers like that once it has a gap.

use crate::cells::LOSSY_DOUBLE;
use crate::header::Form;
use crate::notes::Notes;
use crate::values::squash;
use csv::ByteRecord;

/// The whole number in a text such as `1001.0`.
pub(crate) fn without_decimal(text: &str) -> Option<&str> {
    let whole = text.strip_suffix(".0")?;
    let digits = whole.strip_prefix('-').unwrap_or(whole);
    let is_number = matches!(digits.as_bytes(), [b'0'] | [b'1'..=b'9', ..])
        && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then_some(whole)
}

/// Refuses a number that is too large to have survived as floating point.
pub(crate) fn check_precision(text: &str) -> Result<(), String> {
    match without_decimal(text).is_some_and(is_lossy) {
        true => Err(format!(
            "{text:?} is a floating-point number that has lost digits; export the column as text"
        )),
        false => Ok(()),
    }
}

fn is_lossy(whole: &str) -> bool {
    whole.parse::<f64>().is_ok_and(|n| n.abs() >= LOSSY_DOUBLE)
}

/// Whether `.0` is part of a column's values, as in the versions 1.0 and 1.1.
pub(crate) fn has_real_decimals<'a>(
    heading: &str,
    mut values: impl Iterator<Item = &'a str>,
) -> bool {
    let is_dotted =
        |value: &str| value.contains('.') && value.bytes().all(|b| b.is_ascii_digit() || b == b'.');
    let heading = squash(heading);
    ["version", "release", "revision"]
        .iter()
        .any(|word| heading.starts_with(word) || heading.ends_with(word))
        || values.any(|value| is_dotted(value) && without_decimal(value).is_none())
}

/// A table's column of signal IDs or identifiers.
pub(crate) struct IdColumn {
    pub index: usize,
    /// `:text` keeps a final `.0`, and `:number` drops it. Without either, the first rows decide.
    pub form: Option<Form>,
}

/// The ID columns of a table in which a final `.0` is dropped.
pub(crate) struct WholeNumbers {
    columns: Vec<Converted>,
    missing: Vec<String>,
    notes: Notes,
}

struct Converted {
    index: usize,
    /// The column's name, until the user has been told.
    unannounced: Option<String>,
    is_declared: bool,
    /// Whether the last row had a `.0` here.
    was_changed: bool,
}

impl WholeNumbers {
    pub fn new(
        columns: &[IdColumn],
        names: &[String],
        first_rows: &[ByteRecord],
        missing: &[String],
        notes: Notes,
    ) -> WholeNumbers {
        let is_converted = |column: &&IdColumn| match column.form {
            Some(form) => form == Form::Number,
            None => {
                let cells = first_rows.iter().filter_map(|row| cell(row, column.index));
                !has_real_decimals(&names[column.index], cells)
            }
        };
        let columns = columns.iter().filter(is_converted).map(|column| Converted {
            index: column.index,
            unannounced: column.form.is_none().then(|| names[column.index].clone()),
            is_declared: column.form.is_some(),
            was_changed: false,
        });
        WholeNumbers {
            columns: columns.collect(),
            missing: missing.to_vec(),
            notes,
        }
    }

    /// The whole number that a row's cell stands for, if it is converted.
    pub fn get<'a>(&self, row: &'a ByteRecord, index: usize) -> Option<&'a str> {
        let text = cell(row, index)?;
        let whole = without_decimal(text).filter(|whole| !is_lossy(whole))?;
        let is_converted = self.columns.iter().any(|column| column.index == index);
        (is_converted && !self.missing.iter().any(|missing| missing == text)).then_some(whole)
    }

    /// Rewrites a row's cells.
    pub fn apply(&mut self, row: &mut ByteRecord) {
        for position in 0..self.columns.len() {
            let whole = self.get(row, self.columns[position].index);
            let column = &mut self.columns[position];
            column.was_changed = whole.is_some();
            if let Some(whole) = whole
                && let Some(name) = column.unannounced.take()
            {
                self.notes.add(&format!(
                    "in column {name:?}, IDs such as {whole}.0 are read as whole numbers ({whole}); to keep the .0, write \
                     the column's name as '{name}:text'"
                ));
            }
        }
        if self.columns.iter().any(|column| column.was_changed) {
            let cells = row.iter().enumerate();
            let mut changed = ByteRecord::from_iter(
                cells.map(|(index, cell)| self.get(row, index).map_or(cell, str::as_bytes)),
            );
            changed.set_position(row.position().cloned());
            *row = changed;
        }
    }

    /// Whether the last row lost a `.0` in this column although the mapping does not ask for that.
    pub fn was_assumed(&self, index: usize) -> bool {
        let mut columns = self.columns.iter();
        columns.any(|column| column.index == index && column.was_changed && !column.is_declared)
    }
}

fn cell(row: &ByteRecord, index: usize) -> Option<&str> {
    std::str::from_utf8(row.get(index)?.trim_ascii()).ok()
}
