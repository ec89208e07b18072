//! Excel workbooks. Cells have types, so identifiers stay text and nothing is run as a formula.
//! Rows wait in a temporary file until the workbook is finished.

use super::{Cell, Column, ColumnType, time_text};
use rust_xlsxwriter::{Format, Workbook, XlsxError};
use std::io::{self, BufWriter, Write};

/// Excel's limit on the rows of a sheet.
const MAX_SHEET_ROWS: u32 = 1_048_576;
/// Excel's limit on the UTF-16 code units of a cell.
const MAX_CELL_UTF16_UNITS: usize = 32_767;
/// Excel keeps 15 digits of a number.
const MAX_EXACT_INTEGER: u64 = 999_999_999_999_999;
/// 1970-01-01 in Excel's count of days.
const UNIX_EPOCH_DAY: f64 = 25_569.0;
/// The days that Excel displays correctly: from March 1900 to the year 9999.
const DISPLAYABLE_DAYS: std::ops::Range<f64> = 61.0..2_958_466.0;

pub(super) struct XlsxWriter<W: Write + Send> {
    out: W,
    book: Workbook,
    sheets: usize,
    /// The next row of the last sheet.
    row: u32,
    text: Format,
    time: Format,
    truncated: u64,
}

impl<W: Write + Send> XlsxWriter<W> {
    pub fn new(columns: &[Column], out: W) -> io::Result<XlsxWriter<W>> {
        let mut xlsx = XlsxWriter {
            out,
            book: Workbook::new(),
            sheets: 0,
            row: 0,
            text: Format::new().set_num_format("@"),
            time: Format::new().set_num_format("yyyy-mm-dd hh:mm:ss"),
            truncated: 0,
        };
        xlsx.add_sheet(columns).map_err(io::Error::other)?;
        Ok(xlsx)
    }

    fn add_sheet(&mut self, columns: &[Column]) -> Result<(), XlsxError> {
        let count = u16::try_from(columns.len()).map_err(|_| XlsxError::RowColumnLimitError)?;
        let sheet = self.book.add_worksheet_with_constant_memory()?;
        let bold = Format::new().set_bold();
        for (at, column) in (0..count).zip(columns) {
            let is_wide =
                matches!(column.kind, ColumnType::Text | ColumnType::Json | ColumnType::Time);
            sheet.set_column_width(at, if is_wide { 22.0 } else { 12.0 })?;
            sheet.write_string_with_format(0, at, &column.name, &bold)?;
        }
        sheet.set_freeze_panes(1, 0)?;
        self.sheets += 1;
        self.row = 1;
        Ok(())
    }

    pub fn write(&mut self, columns: &[Column], row: &[Cell<'_>]) -> io::Result<()> {
        if self.row == MAX_SHEET_ROWS {
            self.add_sheet(columns).map_err(io::Error::other)?;
        }

        let sheet = self.book.worksheet_from_index(self.sheets - 1).map_err(io::Error::other)?;
        let line = self.row;
        for (cell, at) in row.iter().zip(0..u16::MAX) {
            let written = match *cell {
                Cell::Null => continue,
                Cell::Text(text) => {
                    let kept = truncate_to_cell_limit(text);
                    self.truncated += u64::from(kept.len() < text.len());
                    sheet.write_string_with_format(line, at, kept, &self.text)
                }
                Cell::Integer(number) if number.unsigned_abs() > MAX_EXACT_INTEGER => {
                    sheet.write_string_with_format(line, at, number.to_string(), &self.text)
                }
                Cell::Integer(number) => sheet.write_number(line, at, number as f64),
                Cell::Float(number) => sheet.write_number(line, at, number),
                Cell::Bool(flag) => sheet.write_boolean(line, at, flag),
                Cell::Time(micros) => match UNIX_EPOCH_DAY + micros as f64 / 86_400e6 {
                    day if DISPLAYABLE_DAYS.contains(&day) => {
                        sheet.write_number_with_format(line, at, day, &self.time)
                    }
                    _ => sheet.write_string(line, at, time_text(micros)?),
                },
            };
            written.map_err(io::Error::other)?;
        }

        self.row += 1;
        Ok(())
    }

    pub fn finish(mut self) -> io::Result<Vec<String>> {
        let mut out = BufWriter::new(self.out);
        self.book.save_to_writer(&mut out).map_err(io::Error::other)?;
        out.flush()?;
        let mut notes = Vec::new();
        if self.sheets > 1 {
            notes.push(format!(
                "the rows exceed Excel's limit for one sheet, so they are spread over {} sheets",
                self.sheets
            ));
        }
        if self.truncated > 0 {
            notes.push(format!(
                "values longer than Excel's limit of 32,767 characters were truncated ({} in all); \
                 the other formats keep them whole",
                self.truncated
            ));
        }
        Ok(notes)
    }
}

fn truncate_to_cell_limit(text: &str) -> &str {
    if text.len() <= MAX_CELL_UTF16_UNITS {
        return text;
    }
    let mut units = 0;
    let mut characters = text.char_indices();
    let excess = characters.find(|(_, character)| {
        units += character.len_utf16();
        units > MAX_CELL_UTF16_UNITS
    });
    excess.map_or(text, |(at, _)| &text[..at])
}
