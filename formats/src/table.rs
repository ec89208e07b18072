//! The one reader of delimited text. Signals, contacts and suppressions differ only in how they
//! choose a separator and a header from the [`Preamble`]; [`Rows`] then splits the text for all of
//! them.

pub(crate) mod header;
pub(crate) mod list;
mod quotes;

use crate::unpack::Stream;
use csv::ByteRecord;
use quotes::QuoteChecker;
use std::io::{self, BufRead as _, Cursor, Read};
use std::ops::Range;

/// The separators that are detected, in order of preference.
pub(crate) const SEPARATORS: [u8; 4] = *b",;\t|";
/// The number of non-blank rows that are searched for a header.
pub(crate) const MAX_PREAMBLE_ROWS: usize = 20;
/// The maximum number of bytes that are searched for a header.
const MAX_PREAMBLE_BYTES: usize = 2 << 20;
/// The last heading in a file of rejected rows. Its column is ignored, so that the corrected rows
/// are read, and get their IDs, as they would in the original file.
pub(crate) const REJECTION_HEADING: &str = "Why Sojourn rejected this row";
/// The number of cells per row that are used to score a candidate separator.
const SAMPLE_CELLS_PER_ROW: usize = 1_000;

/// The start of a table. Rows are read on demand, so that a pipe need not supply more than its
/// header.
pub(crate) struct Preamble {
    text: Stream,
    bytes: Vec<u8>,
    /// The line of each row that is not blank, and its place in `bytes`.
    rows: Vec<(u64, Range<usize>)>,
    next_line: u64,
    /// The separator that a first line such as `sep=;` names.
    declared_separator: Option<u8>,
    escape: Option<u8>,
}

impl Preamble {
    pub fn new(text: Stream, escape: Option<u8>) -> Preamble {
        Preamble {
            text,
            bytes: Vec::new(),
            rows: Vec::new(),
            next_line: 1,
            declared_separator: None,
            escape,
        }
    }

    /// Reads ahead to row `index`, and returns whether the preamble has that row.
    pub fn has_row(&mut self, index: usize) -> io::Result<bool> {
        while self.rows.len() <= index && index < MAX_PREAMBLE_ROWS {
            let start = self.bytes.len();
            let line = self.next_line;
            self.read_row()?;
            let row = &self.bytes[start..];
            if row.is_empty() {
                break;
            }
            let ends = row.iter().filter(|byte| matches!(byte, b'\r' | b'\n')).count();
            self.next_line += (ends - row.windows(2).filter(|two| two == b"\r\n").count()) as u64;
            let is_filler = |byte: &u8| byte.is_ascii_whitespace() || SEPARATORS.contains(byte);
            match parse_separator_declaration(row).filter(|_| line == 1) {
                Some(named) => self.declared_separator = Some(named),
                None if row.iter().all(is_filler) => {}
                None => self.rows.push((line, start..self.bytes.len())),
            }
        }
        Ok(index < self.rows.len())
    }

    /// The separators to try, once the first row has been read.
    pub fn candidate_separators(&self) -> Vec<u8> {
        self.declared_separator.map_or(SEPARATORS.to_vec(), |named| vec![named])
    }

    /// Splits a row that has been read.
    fn split_row(&self, index: usize, separator: u8) -> Result<ByteRecord, String> {
        let (line, range) = self.rows[index].clone();
        let mut rows = Rows::new(&self.bytes[range], separator, self.escape, line);
        rows.advance()?;
        Ok(rows.record)
    }

    /// The first cells of the rows that have been read. Damaged rows count too, or a wrong
    /// separator that hides the damage would fit best.
    pub fn sample(&self, separator: u8) -> Vec<ByteRecord> {
        let rows = self.rows.iter().filter_map(|(_, range)| {
            let reader = csv_reader(&self.bytes[range.clone()], separator, self.escape);
            let mut record = reader.into_byte_records().next()?.ok()?;
            record.truncate(SAMPLE_CELLS_PER_ROW);
            Some(record)
        });
        rows.collect()
    }

    /// Up to `count` bytes after the last row that was read. They remain part of the table.
    pub fn peek(&mut self, count: u64) -> io::Result<&[u8]> {
        let start = self.bytes.len();
        (&mut self.text).take(count).read_to_end(&mut self.bytes)?;
        Ok(&self.bytes[start..])
    }

    /// The whole table, starting with one of these rows.
    pub fn rows_from(self, index: usize, separator: u8) -> Rows {
        let end = (self.next_line, self.bytes.len());
        let (line, start) = self.rows.get(index).map_or(end, |(line, range)| (*line, range.start));
        let mut read = Cursor::new(self.bytes);
        read.set_position(start as u64);
        Rows::new(Box::new(read.chain(self.text)), separator, self.escape, line)
    }

    /// Appends a row and its line end to `bytes`. The separator is not known yet, so a quote may
    /// follow any of them.
    fn read_row(&mut self) -> io::Result<()> {
        let mut is_quoted = false;
        let mut may_open = true;
        while self.bytes.len() < MAX_PREAMBLE_BYTES {
            let bytes = self.text.fill_buf()?;
            let end = bytes.iter().position(|byte| {
                if *byte == b'"' {
                    // A doubled quote closes the value and opens it again.
                    (is_quoted, may_open) = (!is_quoted && may_open, is_quoted);
                } else {
                    may_open = SEPARATORS.contains(byte);
                }
                matches!(byte, b'\r' | b'\n') && !is_quoted
            });

            let taken = end.map_or(bytes.len(), |at| at + 1);
            self.bytes.extend_from_slice(&bytes[..taken]);
            self.text.consume(taken);
            if end.is_some()
                && self.bytes.ends_with(b"\r")
                && self.text.fill_buf()?.starts_with(b"\n")
            {
                self.bytes.push(b'\n');
                self.text.consume(1);
            }
            if end.is_some() || taken == 0 {
                return Ok(());
            }
        }

        if self.rows.is_empty() {
            Err(io::Error::other("its first row is longer than 2 MiB; check for an unclosed quote"))
        } else {
            Ok(())
        }
    }
}

fn csv_reader<R: Read>(text: R, separator: u8, escape: Option<u8>) -> csv::Reader<R> {
    csv::ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .delimiter(separator)
        .escape(escape)
        .from_reader(text)
}

/// Streams the rows of a table, skipping empty lines.
pub(crate) struct Rows<R = Stream> {
    reader: csv::Reader<QuoteChecker<R>>,
    pub separator: u8,
    /// The current row.
    pub record: ByteRecord,
    /// The line on which it starts, from 1.
    pub line: u64,
    is_at_start: bool,
    /// The place of [`REJECTION_HEADING`].
    rejection_column: Option<usize>,
}

impl<R: Read> Rows<R> {
    fn new(text: R, separator: u8, escape: Option<u8>, line: u64) -> Rows<R> {
        let reader =
            csv_reader(QuoteChecker::new(text, separator, escape, line), separator, escape);
        let record = ByteRecord::new();
        Rows { reader, separator, record, line, is_at_start: true, rejection_column: None }
    }

    /// Moves to the next row, and returns whether there is one.
    pub fn advance(&mut self) -> Result<bool, String> {
        let more = self.reader.read_byte_record(&mut self.record);
        self.line = self.reader.get_mut().row_lines.pop_front().unwrap_or(self.line);

        let last = self.record.len().saturating_sub(1);
        if std::mem::take(&mut self.is_at_start)
            && self.record.get(last) == Some(REJECTION_HEADING.as_bytes())
        {
            self.rejection_column = Some(last);
        }
        if self.rejection_column == Some(last) {
            self.record.truncate(last);
        }
        more.map_err(|error| error.to_string())
    }

    /// Whether all cells of the current row are empty.
    pub fn is_blank(&self) -> bool {
        self.record.as_slice().trim_ascii().is_empty()
    }
}

/// Reads a line such as `sep=;`, which tells spreadsheets the separator.
fn parse_separator_declaration(row: &[u8]) -> Option<u8> {
    let row = row.strip_suffix(b"\n").unwrap_or(row);
    let row = row.strip_suffix(b"\r").unwrap_or(row);
    let row = row.strip_prefix(b"\"").unwrap_or(row);
    match row {
        [s, e, p, b'=', separator, rest @ ..]
            if [*s, *e, *p].eq_ignore_ascii_case(b"sep")
                && separator.is_ascii()
                && rest.iter().all(|b| b == separator || *b == b'"') =>
        {
            Some(*separator)
        }
        _ => None,
    }
}
