//! Writes the rows of a workbook or Parquet file as CSV.

use crate::table::SEPARATORS;
use std::io::{self, Write};

/// Writes a row, padded with empty cells to `width`.
pub(super) fn write_row(out: &mut dyn Write, cells: &[String], width: usize) -> io::Result<()> {
    for column in 0..width.max(cells.len()) {
        if column > 0 {
            out.write_all(b",")?;
        }
        let cell = cells.get(column).map_or("", |cell| cell.trim());
        // Quote cells that contain any candidate separator, so that separator detection can only
        // choose the comma.
        let is_special = |byte: u8| SEPARATORS.contains(&byte) || b"\"\r\n".contains(&byte);
        if cell.bytes().any(is_special) {
            write!(out, "\"{}\"", cell.replace('"', "\"\""))?;
        } else {
            out.write_all(cell.as_bytes())?;
        }
    }
    out.write_all(b"\n")
}
