//! CSV and JSON Lines.

use super::{Cell, Column, ColumnType, time_text};
use std::io::{self, BufWriter, Write};

/// RFC 4180, with line feeds. Null is an empty field, and an empty text is `""`.
pub(super) struct CsvWriter<W: Write> {
    out: BufWriter<W>,
    pub exact: bool,
    escaped: u64,
}

impl<W: Write> CsvWriter<W> {
    pub fn new(columns: &[Column], out: W) -> io::Result<CsvWriter<W>> {
        let mut csv = CsvWriter { out: BufWriter::new(out), exact: false, escaped: 0 };
        let names: Vec<Cell<'_>> = columns.iter().map(|c| Cell::Text(&c.name)).collect();
        csv.write(&names)?;
        Ok(csv)
    }

    pub fn write(&mut self, row: &[Cell<'_>]) -> io::Result<()> {
        for (at, cell) in row.iter().enumerate() {
            if at > 0 {
                self.out.write_all(b",")?;
            }
            match cell {
                Cell::Null => {}
                Cell::Text(text) if !self.exact && is_formula(text) => {
                    self.escaped += 1;
                    write!(self.out, "{}", quote_field(&format!("={}", quote_field(text))))?;
                }
                Cell::Text(text) if needs_quotes(text) => {
                    write!(self.out, "{}", quote_field(text))?
                }
                Cell::Text(text) => self.out.write_all(text.as_bytes())?,
                Cell::Integer(number) => write!(self.out, "{number}")?,
                Cell::Float(number) => write!(self.out, "{number:?}")?,
                Cell::Bool(flag) => write!(self.out, "{flag}")?,
                Cell::Time(micros) => write!(self.out, "{}", time_text(*micros)?)?,
            }
        }
        self.out.write_all(b"\n")
    }

    pub fn finish(mut self) -> io::Result<Vec<String>> {
        self.out.flush()?;
        let note = format!(
            "values that a spreadsheet would run as formulas were written as =\"…\" ({} in all); \
             the other formats keep them unchanged",
            self.escaped
        );
        Ok((self.escaped > 0).then_some(note).into_iter().collect())
    }
}

fn quote_field(text: &str) -> String {
    format!("\"{}\"", text.replace('"', "\"\""))
}

/// Semicolons and tabs are included because spreadsheets may split fields at them.
fn needs_quotes(text: &str) -> bool {
    text.is_empty() || text.trim() != text || text.contains(['"', ',', ';', '\t', '\r', '\n'])
}

/// Whether text must be escaped to stop a spreadsheet from running it as a formula. Phone numbers,
/// handles and IDs such as `-Nx4_a` are exempt: they cannot call a function, and must stay intact
/// for joins.
fn is_formula(text: &str) -> bool {
    let text = text.trim_start();
    let is_inert = |c: char| c.is_alphanumeric() || "_-. ".contains(c);
    let signed = text.strip_prefix(['+', '-', '@', '＋', '－', '＠']);
    text.starts_with(['=', '＝']) || signed.is_some_and(|rest| !rest.chars().all(is_inert))
}

pub(super) struct JsonLinesWriter<W: Write> {
    out: BufWriter<W>,
}

impl<W: Write> JsonLinesWriter<W> {
    pub fn new(out: W) -> JsonLinesWriter<W> {
        let out = BufWriter::new(out);
        JsonLinesWriter { out }
    }

    pub fn write(&mut self, columns: &[Column], row: &[Cell<'_>]) -> io::Result<()> {
        let out = &mut self.out;
        out.write_all(b"{")?;
        for (at, (column, cell)) in columns.iter().zip(row).enumerate() {
            if at > 0 {
                out.write_all(b",")?;
            }
            serde_json::to_writer(&mut *out, &column.name)?;
            out.write_all(b":")?;
            match cell {
                Cell::Null => out.write_all(b"null")?,
                // Removing line breaks is safe, because valid JSON has them only between tokens.
                Cell::Text(json) if column.kind == ColumnType::Json => {
                    json.split(['\r', '\n']).try_for_each(|line| out.write_all(line.as_bytes()))?
                }
                Cell::Text(text) => serde_json::to_writer(&mut *out, text)?,
                Cell::Integer(number) => write!(out, "{number}")?,
                Cell::Float(number) => serde_json::to_writer(&mut *out, number)?,
                Cell::Bool(flag) => write!(out, "{flag}")?,
                Cell::Time(micros) => write!(out, "\"{}\"", time_text(*micros)?)?,
            }
        }
        out.write_all(b"}\n")
    }

    pub fn finish(mut self) -> io::Result<Vec<String>> {
        self.out.flush().map(|()| Vec::new())
    }
}
