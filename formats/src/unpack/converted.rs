//! A Parquet table that a client has converted to CSV, after a line with the types of its columns.
//!
//! The Parquet library builds a whole list before returning its row, and a tiny file can describe a
//! huge one. A server therefore reads such tables only in this form.

use super::{PARQUET_MAGIC, Stream, UnpackOptions, invalid_file};
use crate::header::CellType;
use crate::open;
use std::fs::File;
use std::io::{self, BufRead as _, Read as _, Write as _};
use std::path::Path;

pub(super) const MAGIC: &[u8] = b"\0sojourn table\0";
/// The most columns that the line of types can have.
const MAX_COLUMNS: u64 = 1 << 16;
const TYPE_LETTERS: [(u8, CellType); 5] = [
    (b's', CellType::Text),
    (b'n', CellType::Number),
    (b't', CellType::Time),
    (b'd', CellType::Date),
    (b'j', CellType::Json),
];

/// Reads the first line, and leaves the CSV in `stream`.
pub(super) fn read_column_types(stream: &mut Stream) -> io::Result<Vec<CellType>> {
    let mut line = Vec::new();
    stream.by_ref().take(MAX_COLUMNS).read_until(b'\n', &mut line)?;

    let type_of = |letter: &u8| TYPE_LETTERS.iter().find(|(known, _)| known == letter);
    let letters = line.strip_prefix(MAGIC).and_then(|rest| rest.strip_suffix(b"\n"));
    let types = letters.and_then(|all| all.iter().map(|one| Some(type_of(one)?.1)).collect());
    types.ok_or_else(|| invalid_file("it is damaged; export it again"))
}

/// Converts a Parquet file that a server would refuse, into a temporary file. Returns `None` for any
/// other file.
///
/// # Errors
/// The file cannot be read, or the copy cannot be written.
#[doc(hidden)]
pub fn convert_for_upload(path: &Path) -> io::Result<Option<File>> {
    let mut start = Vec::new();
    File::open(path)?.take(PARQUET_MAGIC.len() as u64).read_to_end(&mut start)?;
    let open_table = |options: UnpackOptions| -> io::Result<open::OpenedFile> {
        let mut opened = open::open_with(path, None, &options)?;
        opened.reader.fill_buf()?;
        Ok(opened)
    };
    if start != PARQUET_MAGIC || open_table(UnpackOptions::for_stored_file()).is_ok() {
        return Ok(None);
    }

    let mut table = open_table(UnpackOptions::default())?;
    let letter_of = |form: &CellType| TYPE_LETTERS.iter().find(|(_, known)| known == form);
    let forms = table.contents.forms.get().into_iter().flatten();
    let letters = Vec::from_iter(forms.filter_map(|form| Some(letter_of(form)?.0)));

    let mut out = crate::temporary::temporary_file()?;
    out.write_all(&[MAGIC, &letters, b"\n"].concat())?;
    io::copy(&mut table.reader, &mut out)?;
    Ok(Some(out))
}
