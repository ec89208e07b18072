//! Finds a table's header below any titles and empty rows.
//!
//! Each reader says how well a row fits, because each has different evidence: the columns of a
//! mapping, the headings of a shop's export, or only the addresses in a list.

use super::Preamble;
use crate::header::strip_quotes;
use csv::ByteRecord;
use std::io;
use unicode_normalization::UnicodeNormalization as _;

/// How well a row fits as the header.
pub(crate) enum Fit<Rank> {
    /// The row is the header, and no further row is read.
    Certain,
    /// The row is the header unless another fits better.
    Possible(Rank),
    /// The row is not the header.
    No,
    /// The row is data, so the header cannot come later.
    Data,
}

/// The first row that is certain, or else the first of the possible rows with the highest rank.
pub(crate) fn find_header<Row, Rank: Ord>(
    rows: impl IntoIterator<Item = Row>,
    fit: impl Fn(&Row) -> Fit<Rank>,
) -> Option<Row> {
    let mut best: Option<(Rank, Row)> = None;
    for row in rows {
        match fit(&row) {
            Fit::Certain => return Some(row),
            Fit::Possible(rank) if best.as_ref().is_none_or(|(highest, _)| rank > *highest) => {
                best = Some((rank, row));
            }
            Fit::Possible(_) | Fit::No => {}
            Fit::Data => break,
        }
    }
    best.map(|(_, row)| row)
}

/// A row of a preamble, split by one of the separators that the table may have.
pub(crate) struct SplitRow {
    /// Its place among the rows of the preamble.
    pub index: usize,
    pub separator: u8,
    /// Its trimmed cells, or why it cannot be split.
    pub names: Result<Vec<String>, String>,
}

impl Preamble {
    /// Applies [`find_header`] to the rows as they are read. Unless the `separator` is known, each
    /// row is tried with every candidate.
    pub fn read_header<Rank: Ord>(
        &mut self,
        separator: Option<u8>,
        fit: impl Fn(&SplitRow) -> Fit<Rank>,
    ) -> io::Result<Option<SplitRow>> {
        let mut failure = None;
        let rows = (0..).map_while(|index| match self.has_row(index) {
            Ok(has_row) => has_row.then(|| self.possible_splits(index, separator)),
            Err(error) => {
                failure = Some(error);
                None
            }
        });
        let header = find_header(rows.flatten(), fit);
        failure.map_or(Ok(header), Err)
    }

    fn possible_splits(&self, index: usize, separator: Option<u8>) -> Vec<SplitRow> {
        let separators = separator.map_or(self.candidate_separators(), |known| vec![known]);
        let split = |separator| {
            let names = self.split_row(index, separator).map(|record| column_names(&record));
            SplitRow { index, separator, names }
        };
        separators.into_iter().map(split).collect()
    }
}

fn column_names(record: &ByteRecord) -> Vec<String> {
    let name = |cell: &[u8]| -> String {
        let text = String::from_utf8_lossy(cell);
        let text = text.trim();
        strip_quotes(text).unwrap_or(text).nfc().collect()
    };
    record.iter().map(name).collect()
}
