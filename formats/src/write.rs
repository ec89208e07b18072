//! Writes tables as CSV, JSON Lines, Parquet or Excel workbooks, row by row and in bounded memory.

mod columnar;
mod text;
mod workbook;

use sojourn_proto::v1;
use std::io::{self, Write};
use std::path::Path;

/// The file format of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
#[non_exhaustive]
pub enum TableFormat {
    /// Comma-separated values in UTF-8
    Csv,
    /// One JSON object per line
    Jsonl,
    /// Apache Parquet
    Parquet,
    /// An Excel workbook, in which identifiers such as 007 stay text
    Xlsx,
}

impl TableFormat {
    /// The format that a file name's extension stands for.
    pub fn of_path(path: &Path) -> Option<TableFormat> {
        match path.extension()?.to_str()?.to_ascii_lowercase().as_str() {
            "csv" => Some(TableFormat::Csv),
            "jsonl" | "ndjson" => Some(TableFormat::Jsonl),
            "parquet" => Some(TableFormat::Parquet),
            "xlsx" => Some(TableFormat::Xlsx),
            _ => None,
        }
    }
}

/// The type of a column's cells, any of which may also be null.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ColumnType {
    /// [`Cell::Text`].
    Text,
    /// [`Cell::Integer`].
    Integer,
    /// [`Cell::Float`] or [`Cell::Integer`].
    Float,
    /// [`Cell::Bool`].
    Bool,
    /// [`Cell::Time`].
    Time,
    /// [`Cell::Text`] that holds valid JSON.
    Json,
}

/// A column of a table.
#[derive(Clone, Debug)]
pub struct Column {
    name: String,
    kind: ColumnType,
}

impl Column {
    /// A column with this heading and type.
    pub fn new(name: impl Into<String>, kind: ColumnType) -> Column {
        let name = name.into();
        Column { name, kind }
    }
}

impl From<&v1::ExportColumn> for Column {
    fn from(column: &v1::ExportColumn) -> Column {
        use v1::export_column::Type;
        let kind = match column.r#type() {
            Type::Unspecified | Type::Text => ColumnType::Text,
            Type::Integer => ColumnType::Integer,
            Type::Float => ColumnType::Float,
            Type::Bool => ColumnType::Bool,
            Type::Time => ColumnType::Time,
            Type::Json => ColumnType::Json,
        };
        Column::new(&column.name, kind)
    }
}

/// One value of a row.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum Cell<'a> {
    /// No value.
    Null,
    /// Text.
    Text(&'a str),
    /// A whole number.
    Integer(i64),
    /// A finite number.
    Float(f64),
    /// True or false.
    Bool(bool),
    /// Microseconds since 1970 in UTC.
    Time(i64),
}

impl<'a> From<&'a v1::Value> for Cell<'a> {
    fn from(value: &'a v1::Value) -> Cell<'a> {
        use v1::value::Kind;
        match &value.kind {
            Some(Kind::String(text)) => Cell::Text(text),
            Some(Kind::Int64(number)) => Cell::Integer(*number),
            Some(Kind::Double(number)) => Cell::Float(*number),
            Some(Kind::Bool(flag)) => Cell::Bool(*flag),
            Some(Kind::Timestamp(micros)) => Cell::Time(*micros),
            _ => Cell::Null,
        }
    }
}

/// Writes one table. The file is complete only after [`TableWriter::finish`].
pub struct TableWriter<W: Write + Send> {
    columns: Vec<Column>,
    inner: FormatWriter<W>,
}

enum FormatWriter<W: Write + Send> {
    Csv(text::CsvWriter<W>),
    Jsonl(text::JsonLinesWriter<W>),
    Parquet(Box<columnar::ParquetWriter<W>>),
    Xlsx(Box<workbook::XlsxWriter<W>>),
}

impl<W: Write + Send> TableWriter<W> {
    /// Starts a table. The writer does its own buffering.
    ///
    /// # Errors
    /// The output cannot be written.
    pub fn new(format: TableFormat, columns: Vec<Column>, out: W) -> io::Result<TableWriter<W>> {
        let inner = match format {
            TableFormat::Csv => FormatWriter::Csv(text::CsvWriter::new(&columns, out)?),
            TableFormat::Jsonl => FormatWriter::Jsonl(text::JsonLinesWriter::new(out)),
            TableFormat::Parquet => {
                FormatWriter::Parquet(columnar::ParquetWriter::new(&columns, out)?.into())
            }
            TableFormat::Xlsx => {
                FormatWriter::Xlsx(workbook::XlsxWriter::new(&columns, out)?.into())
            }
        };
        Ok(TableWriter { columns, inner })
    }

    /// Makes a CSV file hold every text unchanged, even if a spreadsheet would run it as a formula.
    #[must_use]
    pub fn exact(mut self, exact: bool) -> TableWriter<W> {
        if let FormatWriter::Csv(csv) = &mut self.inner {
            csv.exact = exact;
        }
        self
    }

    /// Adds a row.
    ///
    /// # Errors
    /// The output cannot be written, or the row does not fit the columns.
    pub fn write(&mut self, row: &[Cell<'_>]) -> io::Result<()> {
        if row.len() != self.columns.len() {
            return Err(io::Error::other(format!(
                "a row has {} values, but the table has {} columns",
                row.len(),
                self.columns.len()
            )));
        }
        match &mut self.inner {
            FormatWriter::Csv(csv) => csv.write(row),
            FormatWriter::Jsonl(lines) => lines.write(&self.columns, row),
            FormatWriter::Parquet(parquet) => parquet.write(&self.columns, row),
            FormatWriter::Xlsx(xlsx) => xlsx.write(&self.columns, row),
        }
    }

    /// Adds the rows of a page of an export.
    ///
    /// # Errors
    /// As [`TableWriter::write`].
    pub fn write_page(&mut self, rows: &[v1::ExportRow]) -> io::Result<()> {
        rows.iter().try_for_each(|row| {
            let cells: Vec<Cell<'_>> = row.values.iter().map(Cell::from).collect();
            self.write(&cells)
        })
    }

    /// Completes and flushes the file. Returns notes for the user about values that the format
    /// could not hold unchanged.
    ///
    /// # Errors
    /// The output cannot be written.
    pub fn finish(self) -> io::Result<Vec<String>> {
        match self.inner {
            FormatWriter::Csv(csv) => csv.finish(),
            FormatWriter::Jsonl(lines) => lines.finish(),
            FormatWriter::Parquet(parquet) => parquet.finish(),
            FormatWriter::Xlsx(xlsx) => xlsx.finish(),
        }
    }
}

/// RFC 3339 with all six decimals, so that times also sort correctly as text.
fn time_text(micros: i64) -> io::Result<String> {
    let time = jiff::Timestamp::from_microsecond(micros).map_err(io::Error::other)?;
    Ok(format!("{time:.6}"))
}
