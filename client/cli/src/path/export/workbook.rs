//! Writes an event log as an Excel workbook.

use crate::Output;
use jiff::Timestamp;
use sojourn_formats::write::{Cell, Column, ColumnType, TableFormat, TableWriter};
use sojourn_paths::read::{Event, Kind, Value};
use sojourn_paths::write::LogSchema;
use std::io;

pub(super) fn write(
    mut next: impl FnMut() -> io::Result<Option<Event>>,
    schema: &LogSchema,
    output: &mut Output,
) -> io::Result<()> {
    let names = schema.column_names();
    // In a workbook, each cell has a type of its own.
    let columns = names.iter().map(|name| Column::new(*name, ColumnType::Text));
    let mut file = Vec::new();
    let mut table = TableWriter::new(TableFormat::Xlsx, columns.collect(), &mut file)?;
    while let Some(event) = next()? {
        let cells = names.iter().map(|name| event.get(name).map_or(Cell::Null, value_to_cell));
        table.write(&cells.collect::<Vec<_>>())?;
    }
    for note in table.finish()? {
        output.talk(format_args!("warning: {note}"));
    }
    let out = output.stream();
    out.write_all(&file)?;
    out.flush()
}

fn value_to_cell(value: &Value) -> Cell<'_> {
    let text = value.text.as_str();
    let typed = match value.kind {
        Kind::Text => None,
        Kind::Time => text.parse().ok().map(|time: Timestamp| Cell::Time(time.as_microsecond())),
        Kind::Int => text.parse().ok().map(Cell::Integer),
        Kind::Float => text.parse().ok().map(Cell::Float),
        Kind::Bool => text.parse().ok().map(Cell::Bool),
    };
    typed.unwrap_or(Cell::Text(text))
}
