//! Audience files: tables of people, whose columns become identifiers, attributes and signal data.

mod members;
mod propose;
mod table;
#[cfg(test)]
mod tests;

pub(crate) use propose::snake_case;
pub(crate) use table::first_rows;

use sojourn_proto::v1::{AudienceColumn, AudienceRow, ColumnFormat, ColumnRole};
use std::collections::BTreeMap;
use table::Table;

/// The values shown for each column, and their length in characters.
const SAMPLES: usize = 3;
const SAMPLE_LENGTH: usize = 80;

/// A file of people that has been split into rows and columns.
pub struct AudienceFile(Table);

/// Names that are already in use, which proposed column names follow.
#[derive(Clone, Debug, Default)]
pub struct ColumnHints {
    /// Identifiers that serve as customer keys, the most relevant first.
    pub keys: Vec<String>,
    /// The names of all identifiers.
    pub identifiers: Vec<String>,
    /// Attributes with their kinds (`text`, `number` or `boolean`). Any other kind is inferred from the values.
    pub attributes: BTreeMap<String, String>,
    /// The fields that the journey reads from its entry signal, with their kinds.
    pub data: BTreeMap<String, String>,
}

impl AudienceFile {
    /// Reads a table (CSV, a workbook or Parquet, possibly compressed), detecting its separator and header. An empty `encoding` is detected too.
    ///
    /// # Errors
    /// The file is not text, is empty or too large, or has an unclosed quote.
    pub fn from_bytes(bytes: Vec<u8>, encoding: &str) -> Result<AudienceFile, String> {
        Table::read(bytes, encoding).map(AudienceFile)
    }

    /// The number of rows, not counting the header and empty rows.
    pub fn row_count(&self) -> usize {
        self.0.rows.len()
    }

    /// Proposes a use for each column.
    pub fn propose(&self, hints: &ColumnHints) -> Vec<AudienceColumn> {
        self.with_headings(propose::columns(&self.0, hints))
    }

    /// Adds headings and sample values to the columns that a user has chosen.
    ///
    /// # Errors
    /// The file has a different number of columns.
    pub fn describe(&self, columns: Vec<AudienceColumn>) -> Result<Vec<AudienceColumn>, String> {
        let width = self.0.headings.len();
        if columns.len() != width {
            return Err(format!("expected {width}, one for each column of the file"));
        }
        Ok(self.with_headings(columns))
    }

    fn with_headings(&self, mut columns: Vec<AudienceColumn>) -> Vec<AudienceColumn> {
        for (index, column) in columns.iter_mut().enumerate() {
            column.heading = self.0.heading(index);
            column.samples = self.0.values(index).take(SAMPLES).map(sample).collect();
        }
        columns
    }

    /// Anything that the user should know about how the file is read with these columns.
    pub fn notes(&self, columns: &[AudienceColumn], hints: &ColumnHints) -> Vec<String> {
        let mut notes = self.0.notes.clone();
        for (index, column) in columns.iter().enumerate() {
            let is_value = matches!(column.role(), ColumnRole::Attribute | ColumnRole::Data);
            if is_value && column.format() == ColumnFormat::Unspecified {
                notes.extend(propose::text_warning(&self.0, index));
            }
        }
        let key = columns.iter().find(|c| c.role() == ColumnRole::Key);
        if let (Some(key), Some(usual)) = (key, hints.keys.first())
            && !hints.keys.contains(&key.name)
        {
            notes.push(format!(
                "your other signals identify customers by `{usual}`, so people identified by `{}` may not be matched \
                 with their existing records",
                key.name
            ));
        }
        notes
    }

    /// Passes every row to `take`, as a member or with the reason for rejecting it. Times without an offset are in `zone`.
    ///
    /// # Errors
    /// The columns or the zone cannot be used. No row has been passed then.
    pub fn each_row(
        &self,
        columns: &[AudienceColumn],
        zone: &str,
        take: impl FnMut(AudienceRow),
    ) -> Result<(), String> {
        members::Converter::new(&self.0, columns, zone)?.each_row(take);
        Ok(())
    }
}

pub(crate) fn sample(text: &str) -> String {
    text.chars().take(SAMPLE_LENGTH).collect()
}

/// The address in a cell such as `ann@example.org`, `Ann <ann@example.org>` or `mailto:ann@example.org`.
fn email_address(cell: &str) -> Option<&str> {
    let bare = match cell.strip_suffix('>').and_then(|rest| rest.split_once('<')) {
        Some((_name, bare)) => bare.trim(),
        None => cell,
    };
    let bare = bare.strip_prefix("mailto:").unwrap_or(bare);
    let (local, domain) = bare.split_once('@')?;
    let is_stray = |c: char| c.is_whitespace() || c.is_control() || "@,;:<>\"()[]\\".contains(c);
    let is_label =
        |label: &str| !label.is_empty() && label.chars().all(|c| c.is_alphanumeric() || c == '-');
    let is_valid = !local.is_empty()
        && !local.contains(is_stray)
        && domain.contains('.')
        && domain.split('.').all(is_label);
    is_valid.then_some(bare)
}
