//! Detects unclosed quotes while a CSV file is read. The `csv` crate would treat all following rows
//! as one value, so this module stops reading before the affected row.

use std::collections::VecDeque;
use std::io::{self, Read};

/// The most bytes between two quotes: far more than a signal may have.
const MAX_QUOTED_BYTES: u64 = 16 << 20;
/// The most cells in a row. An empty cell takes one byte in the file, but dozens in memory.
const MAX_CELLS_PER_ROW: u32 = 100_000;

/// A reader that passes bytes through, and fails at the first malformed quote or oversized row.
pub(super) struct QuoteChecker<R> {
    raw: R,
    separator: u8,
    /// The escape character inside quoted values, if any.
    escape: Option<u8>,
    state: RowState,
    last: u8,
    /// The line of the next byte, from 1.
    line: u64,
    /// The line on which the last quote was opened.
    opened: u64,
    /// The number of bytes since the last opening quote.
    length: u64,
    /// The bytes of the current row.
    row: u64,
    /// The separators in the current row.
    separators: u32,
    error: Option<String>,
    /// The starting line of each row passed through. The `csv` crate's own line numbers are too low
    /// after empty lines.
    pub row_lines: VecDeque<u64>,
}

/// Where in a row the next byte is, as the `csv` crate sees it.
#[derive(Clone, Copy, PartialEq)]
enum RowState {
    /// At the start of a value.
    Begin,
    /// In an unquoted value, where quotes are literal text.
    Plain,
    /// Between quotes.
    Quoted,
    /// Between quotes, just after the escape character.
    Escaped,
    /// After a quote that closes, unless another follows.
    Closed,
    /// Like `Closed`, but the quote followed a backslash, which may have been meant to escape it.
    ClosedAfterBackslash,
    /// In whitespace after a closing quote.
    Blank,
}

impl<R: Read> QuoteChecker<R> {
    /// `line` is the line of the file on which `raw` starts.
    pub fn new(raw: R, separator: u8, escape: Option<u8>, line: u64) -> QuoteChecker<R> {
        QuoteChecker {
            raw,
            separator,
            escape,
            state: RowState::Begin,
            last: b'\n',
            line,
            opened: 0,
            length: 0,
            row: 0,
            separators: 0,
            error: None,
            row_lines: VecDeque::new(),
        }
    }

    /// Advances the state machine by one byte. Returns an error message if the input is malformed.
    fn check_byte(&mut self, byte: u8) -> Option<String> {
        self.length += 1;
        let last = std::mem::replace(&mut self.last, byte);

        self.state = match (self.state, byte) {
            (RowState::Quoted, _) if self.escape == Some(byte) => RowState::Escaped,
            (RowState::Escaped, _) => RowState::Quoted,
            (RowState::Quoted, b'"') if last == b'\\' => RowState::ClosedAfterBackslash,
            (RowState::Quoted, b'"') => RowState::Closed,
            (RowState::Quoted, _) if self.length > MAX_QUOTED_BYTES => {
                return Some(self.open_quote_error(&format!(
                    "is not closed within {} MiB",
                    MAX_QUOTED_BYTES >> 20
                )));
            }
            (RowState::Quoted, _) | (RowState::Closed | RowState::ClosedAfterBackslash, b'"') => {
                RowState::Quoted
            }
            (RowState::Begin, b'"') => {
                self.opened = self.line;
                self.length = 0;
                RowState::Quoted
            }
            (_, b'\r' | b'\n') => RowState::Begin,
            (_, byte) if byte == self.separator => RowState::Begin,
            (RowState::Closed | RowState::Blank, b' ' | b'\t') => RowState::Blank,
            (RowState::ClosedAfterBackslash, b' ' | b'\t') => RowState::ClosedAfterBackslash,
            (RowState::ClosedAfterBackslash, _) => {
                return Some(format!(
                    "on line {}, a quote follows a backslash and the value continues after it; if the backslash escapes \
                     the quote, use --escape '\\'",
                    self.line
                ));
            }
            // Text after a closing quote is an error only if the value spans lines, because it may
            // then have swallowed rows.
            (RowState::Closed | RowState::Blank, _) if self.opened < self.line => {
                let closed = format!("is closed on line {}, in the middle of a value", self.line);
                return Some(self.open_quote_error(&closed));
            }
            _ => RowState::Plain,
        };

        let ends_row = self.state == RowState::Begin && matches!(byte, b'\r' | b'\n');
        if self.row == 0 && !ends_row {
            self.row_lines.push_back(self.line);
        }
        self.row = if ends_row { 0 } else { self.row + 1 };
        if self.state == RowState::Begin {
            self.separators = if ends_row { 0 } else { self.separators + 1 };
            if self.separators == MAX_CELLS_PER_ROW {
                return Some(format!("line {} has more than {MAX_CELLS_PER_ROW} cells", self.line));
            }
        }
        if self.row > 2 * MAX_QUOTED_BYTES {
            return Some(format!(
                "line {} is longer than {} MiB",
                self.line,
                (2 * MAX_QUOTED_BYTES) >> 20
            ));
        }

        self.line += u64::from(byte == b'\r' || (byte == b'\n' && last != b'\r'));
        None
    }

    fn open_quote_error(&self, what: &str) -> String {
        format!(
            "the quote on line {} {what}, so the following rows would become part of one value; close it on the same \
             line or, if it is part of the value, double it and put the value in quotes",
            self.opened
        )
    }
}

impl<R: Read> Read for QuoteChecker<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.error.is_none() {
            let count = self.raw.read(buffer)?;
            for (before, byte) in buffer[..count].iter().enumerate() {
                self.error = self.check_byte(*byte);
                // Return the bytes before the error first, so that the earlier rows are still read.
                if self.error.is_some() && before > 0 {
                    return Ok(before);
                }
                if self.error.is_some() {
                    break;
                }
            }
            if count == 0 && !buffer.is_empty() && self.state == RowState::Quoted {
                self.error = Some(self.open_quote_error("is never closed"));
            }
            if self.error.is_none() {
                return Ok(count);
            }
        }
        let text = self.error.clone().unwrap_or_default();
        Err(io::Error::new(io::ErrorKind::InvalidData, text))
    }
}
