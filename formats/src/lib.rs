//! Reads signals from CSV (with a column mapping), CloudEvents 1.0 (as JSON Lines or an array), XES and OCEL, in any
//! encoding and optionally gzipped. Ambiguous input is rejected with the name of the option that resolves it.
//! `signal import` and `simulate` both use this module, so they see the same signals.
//!
//! An unreadable row is returned with an error, and reading continues with the next row.

mod addresses;
mod audience;
pub mod audit;
mod cells;
mod cloudevents;
mod course;
mod csv;
mod dates;
mod encoding;
mod events;
mod header;
#[doc(hidden)]
pub mod hook;
mod identifiers;
mod ids;
mod json;
mod logs;
mod mapping;
mod names;
mod notes;
mod numbers;
mod one_event;
mod open;
mod people;
#[doc(hidden)]
pub mod presets;
mod quotes;
mod receipt;
mod spool;
mod values;
pub mod write;

pub use addresses::AddressList;
pub use audience::{AudienceFile, ColumnHints};
pub use cloudevents::is_text_media_type;
pub use course::Course;
pub use hook::hook_signal;
pub use mapping::separator;
pub use mapping::{DateOrder, Format, Mapping, MappingFile};
pub use numbers::keep_digits;
pub use one_event::{cloud_event, cloud_event_from_json};
pub use open::read_text;
pub use people::People;
pub use receipt::{fate_json, receipt_json};
pub use spool::{Next, Spool, Spooled};
pub use values::{fold, squash};

use sojourn_sdk::Signal;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

/// One row of a file.
#[derive(Debug)]
pub struct Row {
    /// The row's number, from 1, not counting the header or empty lines. Rows of empty cells are counted but skipped.
    pub number: u64,
    /// The line of the file on which it begins, from 1.
    pub line: u64,
    /// The signal, or what is wrong with the row.
    pub signal: Result<Signal, RowError>,
}

/// What is wrong with a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowError {
    /// The column (or JSON path); empty for the whole row.
    pub column: String,
    /// What was found and what is expected.
    pub message: String,
}

impl RowError {
    fn new(column: impl Into<String>, message: impl Into<String>) -> RowError {
        RowError {
            column: column.into(),
            message: message.into(),
        }
    }
}

impl RowError {
    /// The same of a JSON body, which has no columns.
    pub fn in_body(&self) -> String {
        match self.column.as_str() {
            "" => self.message.clone(),
            place => format!("{place}: {}", self.message),
        }
    }
}

impl std::fmt::Display for RowError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.column.is_empty() {
            f.write_str(&self.message)
        } else {
            write!(f, "column {}: {}", self.column, self.message)
        }
    }
}

/// Reads the rows of one file in their order.
pub struct Reader {
    rows: Rows,
    read: Arc<AtomicU64>,
    size: Option<u64>,
    notes: notes::Notes,
}

enum Rows {
    Csv(Box<csv::CsvRows>),
    CloudEvents(Box<cloudevents::EventRows>),
    Log(Box<logs::LogRows>),
}

/// Why a file cannot be read at all.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    /// The file: it is not there, is empty, is no text.
    #[error("{0}")]
    File(String),
    /// The mapping: it does not fit what the file holds.
    #[error("{0}")]
    Mapping(String),
}

impl OpenError {
    fn of(self, path: &Path) -> OpenError {
        let named = |text: String| format!("{}: {text}", path.display());
        match self {
            OpenError::File(text) => OpenError::File(named(text)),
            OpenError::Mapping(text) => OpenError::Mapping(named(text)),
        }
    }
}

impl Reader {
    /// Opens a file; `-` is the standard input. The format is what the mapping says, else what the name says
    /// (`.csv`, `.tsv`, `.jsonl`, `.ndjson`, `.json`, `.xes`, `.jsonocel`, `.xmlocel`, each with or without
    /// `.gz`), and for `.json` and `.xml` what is in it.
    ///
    /// # Errors
    /// When the file cannot be opened, has no known format, is empty, or lacks a column that the mapping names.
    pub fn open(path: &Path, mapping: &Mapping) -> Result<Reader, OpenError> {
        let format = mapping.format_of(path).map_err(OpenError::Mapping)?;
        let opened = open::open(path, mapping.encoding)
            .map_err(|e| OpenError::File(e.to_string()).of(path))?;
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        Reader::of(opened, format, mapping, &name, Some(path)).map_err(|e| e.of(path))
    }

    fn of(
        mut opened: open::Opened,
        format: Format,
        mapping: &Mapping,
        name: &str,
        path: Option<&Path>,
    ) -> Result<Reader, OpenError> {
        if mapping.object_type.is_some() && format != Format::Ocel {
            let text = "--object-type applies only to ocel; other formats have no objects";
            return Err(OpenError::Mapping(text.to_owned()));
        }
        let notes = opened.notes.clone();
        let rows = match format {
            Format::Csv => Rows::Csv(Box::new(csv::CsvRows::new(
                opened.reader,
                mapping,
                notes,
                name,
            )?)),
            Format::Cloudevents => Rows::CloudEvents(Box::new(
                cloudevents::EventRows::new(opened.reader, mapping, notes)
                    .map_err(OpenError::Mapping)?,
            )),
            Format::Xes => Rows::Log(Box::new(logs::LogRows::xes(opened.reader, mapping, notes)?)),
            Format::Ocel => {
                let file = path.filter(|path| path.is_file());
                let (rows, again) = logs::LogRows::ocel(opened, file, mapping)?;
                opened = again;
                Rows::Log(Box::new(rows))
            }
        };
        Ok(Reader {
            rows,
            read: opened.read,
            size: opened.size,
            notes: opened.notes,
        })
    }

    /// The same from bytes, in this format.
    ///
    /// # Errors
    /// As [`Reader::open`].
    pub fn from_bytes(
        bytes: Vec<u8>,
        format: Format,
        mapping: &Mapping,
    ) -> Result<Reader, OpenError> {
        let size = Some(bytes.len() as u64);
        let opened = open::wrap(std::io::Cursor::new(bytes), size, mapping.encoding)
            .map_err(|e| OpenError::File(e.to_string()))?;
        Reader::of(opened, format, mapping, "", None)
    }

    /// The next row; `None` at the end.
    ///
    /// # Errors
    /// When the file cannot be read on: a broken disk, a truncated gzip file.
    pub fn next_row(&mut self) -> Result<Option<Row>, String> {
        match &mut self.rows {
            Rows::Csv(rows) => rows.next_row(),
            Rows::CloudEvents(rows) => rows.next_row(),
            Rows::Log(rows) => rows.next_row(),
        }
    }

    /// Passes over the first rows without looking at what they say. Returns how many there were, fewer at the end.
    ///
    /// # Errors
    /// As [`Reader::next_row`].
    pub fn skip_rows(&mut self, count: u64) -> Result<u64, String> {
        for done in 0..count {
            let more = match &mut self.rows {
                Rows::Csv(rows) => rows.skip_row()?,
                Rows::CloudEvents(rows) => rows.skip_row()?,
                Rows::Log(rows) => rows.skip_row()?,
            };
            if !more {
                return Ok(done);
            }
        }
        Ok(count)
    }

    /// What the user should know of how the rows so far were read, such as an encoding that was guessed.
    pub fn notes(&self) -> Vec<String> {
        self.notes.all()
    }

    /// The signal types read so far whose names had to be changed, with their original names: (`Create_Fine`, `Create
    /// Fine`).
    pub fn titles(&self) -> impl Iterator<Item = (&str, &str)> {
        let types = match &self.rows {
            Rows::Csv(rows) => &rows.types,
            Rows::CloudEvents(rows) => &rows.types,
            Rows::Log(rows) => &rows.types,
        };
        types.made()
    }

    /// Whether nothing tells a row of this file from an equal one in another: there is neither an id nor a time.
    pub fn are_rows_alike(&self) -> bool {
        matches!(&self.rows, Rows::Csv(rows) if rows.are_alike())
    }

    /// Bytes of the file read so far, as they lie on the disk (compressed where it is).
    pub fn bytes_read(&self) -> u64 {
        self.read.load(std::sync::atomic::Ordering::Relaxed)
    }

    /// The same number, for code that reads it from elsewhere.
    #[doc(hidden)]
    pub fn counter(&self) -> Arc<AtomicU64> {
        self.read.clone()
    }

    /// Bytes of the file; `None` when it is not known, as for the standard input.
    pub fn size(&self) -> Option<u64> {
        self.size
    }
}

#[cfg(test)]
mod tests;
