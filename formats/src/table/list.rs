//! Lists of people or addresses. They are read more than once, come without a mapping, and may be
//! JSON records.

use super::{Preamble, Rows};
use crate::cells;
use crate::encoding::{FileError, check_encoding};
use crate::mapping::parse_encoding;
use crate::open::{self, OpenedFile};
use crate::records::table::{JsonTable, is_json};
use crate::stored::NamedFile;
use crate::unpack::{
    self, CHOOSE_ENTRY_ADVICE, ExpansionLimit, SeekableSource, Stream, UnpackOptions,
};
use bytes::Bytes;
use csv::ByteRecord;
use encoding_rs::Encoding;
use std::fs::File;
use std::io::{self, BufRead as _, Cursor};
use std::path::Path;
use std::sync::{Arc, OnceLock};

/// Rates a separator by the first rows that it yields. The highest score wins.
pub(crate) type SeparatorScorer = fn(&[Row]) -> (usize, usize);

/// A row that is not blank.
#[derive(Clone, Default)]
pub(crate) struct Row {
    pub line: u64,
    pub cells: Vec<String>,
    /// Why the cells cannot be trusted.
    pub error: Option<String>,
    /// Whether the error is that the cells may be in the wrong columns.
    pub is_shifted: bool,
}

impl Row {
    fn new(record: &ByteRecord, line: u64) -> Row {
        let mut error = None;
        let cells = Vec::from_iter(record.iter().map(|cell| {
            let text = cells::normalised_text(cell).unwrap_or_else(|why| {
                error.get_or_insert_with(|| why.to_owned());
                String::from_utf8_lossy(cell.trim_ascii())
            });
            // Exports put an apostrophe before a phone number to keep it from being read as a
            // formula.
            match text.strip_prefix('\'').filter(|rest| rest.starts_with('+')) {
                Some(number) => number.to_owned(),
                None if text.contains('\r') => text.replace("\r\n", "\n").replace('\r', "\n"),
                None => text.into_owned(),
            }
        }));
        Row { line, cells, error, is_shifted: false }
    }

    pub fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", String::as_str)
    }

    /// The number of cells that are not empty.
    pub fn filled_cell_count(&self) -> usize {
        self.cells.iter().filter(|cell| !cell.is_empty()).count()
    }
}

/// A file that can be read repeatedly. It is held open, so replacing the file at its path has no
/// effect.
#[derive(Clone)]
pub(crate) struct ListFile {
    source: SeekableSource,
    pub options: UnpackOptions,
    encoding: Option<&'static Encoding>,
    /// The most bytes of text, after unpacking and decoding.
    pub text_bytes: Option<u64>,
    /// Headings that the user has named, which identify the header row.
    pub known_headings: Vec<String>,
    /// Set once the whole text is known to be valid in its encoding.
    is_decodable: OnceLock<()>,
    /// The fields of all JSON records.
    fields: OnceLock<Vec<String>>,
}

impl ListFile {
    fn new(source: SeekableSource, options: UnpackOptions) -> ListFile {
        ListFile {
            source,
            options,
            encoding: None,
            text_bytes: None,
            known_headings: Vec::new(),
            is_decodable: OnceLock::new(),
            fields: OnceLock::new(),
        }
    }

    /// A local file. A pipe, or the standard input for `-`, is copied to a temporary file.
    pub fn from_path(path: &Path) -> Result<ListFile, String> {
        let of_file = |(file, size): (File, Option<u64>)| match size {
            Some(size) => Ok(SeekableSource::new(file, size, Arc::default())),
            None => SeekableSource::copy_of(file),
        };
        let source = if path.as_os_str() == "-" {
            SeekableSource::copy_of(io::stdin())
        } else {
            open::open_file(path).and_then(of_file)
        };
        Ok(ListFile::new(source.map_err(|error| error.to_string())?, UnpackOptions::default()))
    }

    pub fn from_upload(bytes: Bytes) -> ListFile {
        let size = bytes.len() as u64;
        ListFile::new(
            SeekableSource::new(Cursor::new(bytes), size, Arc::default()),
            UnpackOptions::for_upload(),
        )
    }

    pub fn from_stored(file: &NamedFile) -> Result<ListFile, String> {
        let source = file.open().map_err(|error| error.to_string())?;
        Ok(ListFile::new(source, UnpackOptions::for_stored_file()))
    }

    /// Sets the encoding by its name, unless that is empty.
    pub fn with_encoding(mut self, name: &str) -> Result<ListFile, String> {
        if !name.is_empty() {
            self.encoding = Some(parse_encoding(name)?);
        }
        Ok(self)
    }

    pub fn is_upload(&self) -> bool {
        self.options.is_within_request()
    }

    /// The sheets of a workbook, or the files in an archive.
    pub fn sheet_or_entry_names(&self) -> Vec<String> {
        unpack::sheet_or_entry_names(
            self.source.clone(),
            &self.expansion_limit(self.options.max_bytes),
        )
    }

    /// Selects a sheet or archive entry that [`ListFile::sheet_or_entry_names`] lists.
    pub fn select_sheet_or_entry(&self, name: &str) -> ListFile {
        let mut part = self.clone();
        part.options.sheet = Some(name.to_owned());
        part.is_decodable = OnceLock::new();
        part.fields = OnceLock::new();
        part
    }

    fn expansion_limit(&self, max_bytes: Option<u64>) -> ExpansionLimit {
        ExpansionLimit { read: Arc::default(), size: Some(self.source.size()), max_bytes }
    }

    fn open_text(&self) -> Result<OpenedFile, String> {
        let source = self.source.clone();
        let size = self.source.size();
        let mut opened = open::from_seekable(source, size, self.encoding, &self.options)
            .map_err(|error| self.adapt_error_advice(&error.to_string()))?;
        if self.text_bytes.is_some() {
            opened.reader = self.expansion_limit(self.text_bytes).apply(opened.reader);
        }
        Ok(opened)
    }

    /// Opens the list, after checking the encoding of all of it.
    pub fn open(&self, score: SeparatorScorer) -> Result<OpenedList, FileError> {
        let OpenedFile { mut reader, notes, contents, .. } = self.open_text()?;
        if !contents.is_table && self.is_decodable.get().is_none() {
            check_encoding(reader)?;
            self.is_decodable.get_or_init(|| ());
            reader = self.open_text()?.reader;
        }

        let start = reader.fill_buf().map_err(|error| error.to_string())?;
        let rows = if !contents.is_table && is_json(start) {
            if self.fields.get().is_none() {
                let mut all = JsonTable::new(self.open_text()?.reader);
                while all.next_row()?.is_some() {}
                self.fields.get_or_init(|| all.headings);
            }
            ListRows::Json(self.fields.get().cloned(), Box::new(JsonTable::new(reader)))
        } else {
            ListRows::from_delimited_text(reader, score)?
        };
        Ok(OpenedList { rows, notes, contents })
    }

    /// Rewrites advice about command-line flags that the user may not have, as when uploading a
    /// list.
    pub fn adapt_error_advice(&self, message: &str) -> String {
        if !self.is_upload() {
            return message.to_owned();
        }
        message
            .replace(CHOOSE_ENTRY_ADVICE, "extract the one to read")
            .replace("choose another with --sheet", "to read another, move it to the front")
    }
}

/// An opened list.
pub(crate) struct OpenedList {
    pub rows: ListRows,
    pub notes: crate::notes::Notes,
    pub contents: unpack::ContentInfo,
}

/// Yields every row of a list, including any title and header.
pub(crate) enum ListRows {
    /// Delimited text, and the expected number of columns once it is known.
    Delimited(Box<Rows>, Option<usize>),
    /// JSON records, and their field names until those have been yielded as a header on line 0.
    Json(Option<Vec<String>>, Box<JsonTable>),
}

impl ListRows {
    pub fn from_delimited_text(text: Stream, score: SeparatorScorer) -> Result<ListRows, String> {
        let mut preamble = Preamble::new(text, None);
        let mut count = 0;
        while preamble.has_row(count).map_err(|error| error.to_string())? {
            count += 1;
        }
        let rate = |separator: &u8| {
            let records = preamble.sample(*separator).into_iter();
            score(&Vec::from_iter(records.map(|record| Row::new(&record, 0))))
        };
        let best = preamble.candidate_separators().into_iter().rev().max_by_key(rate);
        Ok(ListRows::Delimited(Box::new(preamble.rows_from(0, best.unwrap_or(b','))), None))
    }

    /// `None` for JSON records.
    pub fn separator(&self) -> Option<u8> {
        match self {
            ListRows::Delimited(rows, _) => Some(rows.separator),
            ListRows::Json(..) => None,
        }
    }

    /// Marks subsequent rows as invalid if they do not fit a header of this width.
    pub fn expect_width(&mut self, width: usize) {
        if let ListRows::Delimited(_, expected) = self {
            *expected = Some(width);
        }
    }

    fn next_row(&mut self) -> Result<Option<Row>, String> {
        match self {
            ListRows::Json(header, records) => {
                let next = match header.take() {
                    Some(header) => Some((0, header)),
                    None => records.next_row()?,
                };
                Ok(next.map(|(line, cells)| Row { line, cells, ..Row::default() }))
            }
            ListRows::Delimited(rows, width) => {
                while rows.advance()? {
                    let mut row = Row::new(&rows.record, rows.line);
                    if row.filled_cell_count() > 0 {
                        let check = |width| {
                            cells::check_row_width(&rows.record, width, rows.separator).err()
                        };
                        if let Some(why) = width.and_then(check) {
                            row.error = Some(why);
                            row.is_shifted = true;
                        }
                        return Ok(Some(row));
                    }
                }
                Ok(None)
            }
        }
    }
}

impl Iterator for ListRows {
    type Item = Result<Row, String>;

    fn next(&mut self) -> Option<Self::Item> {
        self.next_row().transpose()
    }
}
