//! Parquet. Rows are buffered until they fill a row group.

use super::{Cell, Column, ColumnType};
use parquet::basic::{Compression, LogicalType, Repetition, TimeUnit, Type as Physical};
use parquet::data_type::{BoolType, ByteArray, ByteArrayType, DoubleType, Int64Type};
use parquet::errors::ParquetError;
use parquet::file::properties::WriterProperties;
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::types::Type;
use std::io::{self, Write};
use std::sync::Arc;

/// The memory that the rows of one row group may take.
const MAX_ROW_GROUP_BYTES: usize = 32 << 20;
/// The memory that a text takes apart from its bytes.
const TEXT_OVERHEAD_BYTES: usize = 48;

pub(super) struct ParquetWriter<W: Write + Send> {
    file: SerializedFileWriter<W>,
    buffers: Vec<ColumnBuffer>,
    bytes: usize,
}

struct ColumnBuffer {
    /// Definition levels: 0 for a null, and 1 for a value.
    levels: Vec<i16>,
    values: ColumnValues,
}

enum ColumnValues {
    Texts(Vec<ByteArray>),
    Integers(Vec<i64>),
    Floats(Vec<f64>),
    Bools(Vec<bool>),
}

fn field_type_and_buffer(column: &Column) -> Result<(Arc<Type>, ColumnBuffer), ParquetError> {
    let text = |logical| (Physical::BYTE_ARRAY, Some(logical), ColumnValues::Texts(Vec::new()));
    let integer = |logical| (Physical::INT64, logical, ColumnValues::Integers(Vec::new()));
    let (physical, logical, values) = match column.kind {
        // More tools load a string column than a JSON one.
        ColumnType::Text | ColumnType::Json => text(LogicalType::String),
        ColumnType::Integer => integer(None),
        ColumnType::Time => integer(Some(LogicalType::timestamp(true, TimeUnit::MICROS))),
        ColumnType::Float => (Physical::DOUBLE, None, ColumnValues::Floats(Vec::new())),
        ColumnType::Bool => (Physical::BOOLEAN, None, ColumnValues::Bools(Vec::new())),
    };
    let field = Type::primitive_type_builder(&column.name, physical)
        .with_repetition(Repetition::OPTIONAL)
        .with_logical_type(logical)
        .build()?;
    let levels = Vec::new();
    Ok((Arc::new(field), ColumnBuffer { levels, values }))
}

impl<W: Write + Send> ParquetWriter<W> {
    pub fn new(columns: &[Column], out: W) -> io::Result<ParquetWriter<W>> {
        let fields: Result<Vec<_>, _> = columns.iter().map(field_type_and_buffer).collect();
        let (fields, buffers): (Vec<_>, Vec<_>) = fields?.into_iter().unzip();
        let schema = Type::group_type_builder("schema").with_fields(fields);
        let properties = WriterProperties::builder().set_compression(Compression::SNAPPY);
        let schema = Arc::new(schema.build()?);
        let properties = Arc::new(properties.build());
        Ok(ParquetWriter {
            file: SerializedFileWriter::new(out, schema, properties)?,
            buffers,
            bytes: 0,
        })
    }

    pub fn write(&mut self, columns: &[Column], row: &[Cell<'_>]) -> io::Result<()> {
        for ((buffer, column), cell) in self.buffers.iter_mut().zip(columns).zip(row) {
            match (&mut buffer.values, *cell) {
                (_, Cell::Null) => {}
                (ColumnValues::Texts(all), Cell::Text(text)) => {
                    self.bytes += text.len() + TEXT_OVERHEAD_BYTES;
                    all.push(text.into());
                }
                (ColumnValues::Integers(all), Cell::Integer(n) | Cell::Time(n)) => all.push(n),
                (ColumnValues::Floats(all), Cell::Float(n)) => all.push(n),
                (ColumnValues::Floats(all), Cell::Integer(n)) => all.push(n as f64),
                (ColumnValues::Bools(all), Cell::Bool(flag)) => all.push(flag),
                _ => {
                    let text = format!("a value of column {} has the wrong type", column.name);
                    return Err(io::Error::other(text));
                }
            }
            buffer.levels.push(i16::from(*cell != Cell::Null));
            self.bytes += size_of::<i64>() + size_of::<i16>();
        }
        if self.bytes >= MAX_ROW_GROUP_BYTES {
            self.write_row_group()?;
        }
        Ok(())
    }

    fn write_row_group(&mut self) -> Result<(), ParquetError> {
        use std::mem::take;

        let mut group = self.file.next_row_group()?;
        for buffer in &mut self.buffers {
            let Some(mut column) = group.next_column()? else {
                break;
            };
            let levels = take(&mut buffer.levels);
            let levels = Some(levels.as_slice());
            match &mut buffer.values {
                ColumnValues::Texts(all) => {
                    let writer = column.typed::<ByteArrayType>();
                    writer.write_batch(take(all).as_slice(), levels, None)
                }
                ColumnValues::Integers(all) => {
                    let writer = column.typed::<Int64Type>();
                    writer.write_batch(take(all).as_slice(), levels, None)
                }
                ColumnValues::Floats(all) => {
                    let writer = column.typed::<DoubleType>();
                    writer.write_batch(take(all).as_slice(), levels, None)
                }
                ColumnValues::Bools(all) => {
                    let writer = column.typed::<BoolType>();
                    writer.write_batch(take(all).as_slice(), levels, None)
                }
            }?;
            column.close()?;
        }

        group.close()?;
        self.bytes = 0;
        Ok(())
    }

    pub fn finish(mut self) -> io::Result<Vec<String>> {
        if self.bytes > 0 {
            self.write_row_group()?;
        }
        self.file.into_inner()?.flush()?;
        Ok(Vec::new())
    }
}
