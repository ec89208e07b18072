//! The files of an import job, which a server keeps on its disk under names of its own.

use crate::open;
use crate::unpack::{self, ExpansionLimit, SeekableSource, UnpackOptions};
use encoding_rs::WINDOWS_1252;
use sojourn_proto::v1::RawLine;
use std::io::{self, BufRead as _, Read as _};
use std::path::PathBuf;
use std::sync::Arc;

/// The most lines that are not UTF-8 in a sample, and the most bytes of each.
const MAX_SAMPLE_LINES: usize = 5;
const MAX_SAMPLE_LINE_BYTES: usize = 1 << 10;
/// The most text that is searched for a sample.
const MAX_SEARCHED_BYTES: u64 = 64 << 20;

/// An uploaded file.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct NamedFile {
    /// Its name as the user gave it. It appears in messages, and can decide the format and row IDs.
    pub name: PathBuf,
    /// Where its bytes are.
    pub path: PathBuf,
}

impl NamedFile {
    pub(crate) fn open(&self) -> io::Result<SeekableSource> {
        let (file, size) = open::open_file(&self.path)?;
        Ok(SeekableSource::new(file, size.unwrap_or_default(), Arc::default()))
    }

    /// The sheets of a workbook, or the files in a ZIP archive.
    pub fn sheets(&self) -> Vec<String> {
        let Ok(source) = self.open() else {
            return Vec::new();
        };
        let limit = ExpansionLimit {
            read: Arc::default(),
            size: Some(source.size()),
            max_bytes: UnpackOptions::for_stored_file().max_bytes,
        };
        unpack::sheet_or_entry_names(source, &limit)
    }

    /// The first lines that are not UTF-8, and the first valid one with accents. They show the user
    /// what each choice of encoding would do.
    pub fn encoding_sample(&self, sheet: Option<&str>) -> Vec<RawLine> {
        let options =
            UnpackOptions { sheet: sheet.map(str::to_owned), ..UnpackOptions::for_stored_file() };
        // This encoding has a character for every byte, so encoding a line again restores it.
        let Ok(opened) = open::open_with(&self.path, Some(WINDOWS_1252), &options) else {
            return Vec::new();
        };
        if opened.contents.is_table {
            return Vec::new();
        }

        let lines = opened.reader.take(MAX_SEARCHED_BYTES).lines().map_while(Result::ok);
        let mut sample = Vec::new();
        let mut invalid_lines = 0;
        for (line, text) in (1..).zip(lines) {
            let (bytes, ..) = WINDOWS_1252.encode(&text);
            let is_invalid = str::from_utf8(&bytes).is_err() || bytes.contains(&0);
            let has_valid_line = sample.len() > invalid_lines;
            let is_wanted =
                if is_invalid { invalid_lines < MAX_SAMPLE_LINES } else { !has_valid_line };
            if is_wanted && (is_invalid || !bytes.is_ascii()) {
                invalid_lines += usize::from(is_invalid);
                let start = &bytes[..bytes.len().min(MAX_SAMPLE_LINE_BYTES)];
                sample.push(RawLine { line, text: start.to_vec().into() });
            }
            if sample.len() > MAX_SAMPLE_LINES {
                break;
            }
        }
        sample
    }
}
