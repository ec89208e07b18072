//! Converts a Parquet file to CSV, holding one page of each column in memory. The fields of a
//! struct become columns such as `device.category`, and lists and maps become JSON.

mod checked;
mod readable;
mod schema;

use super::pipe::{self, Pipe};
use super::{SeekableSource, damaged_file, invalid_file, table};
use crate::cells::MIN_LOSSY_DOUBLE;
use crate::header::CellType;
use checked::CheckedSource;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use parquet::basic::{
    Compression, ConvertedType, LogicalType, Repetition, TimeUnit, Type as Physical,
};
use parquet::file::reader::FileReader as _;
use parquet::file::serialized_reader::{ReadOptionsBuilder, SerializedFileReader};
use parquet::record::{Field, Row};
use parquet::schema::types::{SchemaDescriptor, Type};
use readable::{children, is_interval};
use serde_json::Value;
use std::io::{self, Write};
use std::sync::{Arc, OnceLock};

const FILE_KIND: &str = "Parquet file";
/// The row numbers that pandas adds, which differ from one export to the next.
const PANDAS_INDEX: &str = "__index_level_0__";

/// Sets `forms` to the type of each column before the header is returned. `max_bytes` bounds the
/// memory for an upload.
pub(super) fn open(
    source: SeekableSource,
    forms: Arc<OnceLock<Vec<CellType>>>,
    max_bytes: Option<u64>,
) -> io::Result<Pipe> {
    pipe::spawn_decoder(FILE_KIND, move |out| convert_to_csv(source, &forms, max_bytes, out))
}

fn convert_to_csv(
    source: SeekableSource,
    forms: &OnceLock<Vec<CellType>>,
    max_bytes: Option<u64>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let checked =
        || CheckedSource::new(source.clone(), max_bytes).map_err(|e| damaged_file(FILE_KIND, e));
    let mut file = SerializedFileReader::new(checked()?).map_err(|e| damaged_file(FILE_KIND, e))?;
    let mut chunks = file.metadata().row_groups().iter().flat_map(|group| group.columns());
    if chunks.any(|chunk| matches!(chunk.compression(), Compression::BROTLI(_) | Compression::LZO))
    {
        return Err(invalid_file(
            "it is compressed with Brotli or LZO, which are not supported; export it with Snappy, gzip, LZ4 or Zstandard",
        ));
    }

    let declared = file.metadata().file_metadata().schema_descr_ptr();
    let readable = readable::with_intervals_as_bytes(&declared.root_schema_ptr())?;
    let leaves = declared.columns();
    if leaves.iter().any(|leaf| is_interval(leaf.self_type())) {
        let options = ReadOptionsBuilder::new()
            .with_parquet_schema(Arc::new(SchemaDescriptor::new(readable)));
        file = SerializedFileReader::new_with_options(checked()?, options.build())
            .map_err(|e| damaged_file(FILE_KIND, e))?;
    }

    // The library builds a whole list before returning its row, and a tiny file can describe a huge
    // one.
    if let Some(list) = leaves.iter().find(|leaf| max_bytes.is_some() && leaf.max_rep_level() > 0) {
        let name = list.path().parts().first().map_or("", String::as_str);
        let text = format!(
            "its column {name:?} holds lists or maps, which only the commands can upload; use one such as `sojourn signal import`"
        );
        return Err(io::Error::new(io::ErrorKind::InvalidData, text));
    }

    let schema = declared.root_schema();
    let mut columns = Vec::new();
    collect_columns(schema, "", &mut columns);
    let (mut cells, types): (Vec<String>, Vec<CellType>) = columns.into_iter().unzip();
    forms.get_or_init(|| types);
    table::write_row(out, &cells, 0)?;

    for row in file.get_row_iter(None).map_err(|e| damaged_file(FILE_KIND, e))? {
        cells.clear();
        flatten_into_cells(schema, Some(&row.map_err(|e| damaged_file(FILE_KIND, e))?), &mut cells);
        table::write_row(out, &cells, 0)?;
    }
    Ok(())
}

fn is_repeated(column: &Type) -> bool {
    let info = column.get_basic_info();
    info.has_repetition() && info.repetition() == Repetition::REPEATED
}

fn is_struct(column: &Type) -> bool {
    column.is_group()
        && !is_repeated(column)
        && column.get_basic_info().converted_type() == ConvertedType::NONE
}

fn collect_columns(group: &Type, prefix: &str, columns: &mut Vec<(String, CellType)>) {
    for column in group.get_fields().iter().filter(|c| c.name() != PANDAS_INDEX) {
        let name = format!("{prefix}{}", column.name());
        if is_struct(column) {
            collect_columns(column, &format!("{name}."), columns);
        } else {
            columns.push((name, cell_type(column)));
        }
    }
}

/// Numbers and booleans are written as JSON, so that they keep their types in signal data.
fn cell_type(column: &Type) -> CellType {
    if column.is_group() || is_repeated(column) {
        return CellType::Json;
    }
    let info = column.get_basic_info();
    match (info.logical_type_ref(), info.converted_type(), column.get_physical_type()) {
        (Some(LogicalType::Timestamp(time)), ..) if !time.is_adjusted_to_u_t_c => CellType::Text,
        (Some(LogicalType::Timestamp(_)), ..)
        | (_, ConvertedType::TIMESTAMP_MILLIS | ConvertedType::TIMESTAMP_MICROS, _)
        | (.., Physical::INT96) => CellType::Time,
        (Some(LogicalType::Time(_)), ..)
        | (_, ConvertedType::DATE | ConvertedType::TIME_MILLIS | ConvertedType::TIME_MICROS, _) => {
            CellType::Text
        }
        (_, ConvertedType::DECIMAL | ConvertedType::JSON, _) => CellType::Json,
        (.., Physical::BYTE_ARRAY | Physical::FIXED_LEN_BYTE_ARRAY) => CellType::Text,
        _ => CellType::Json,
    }
}

/// Appends a cell for each column that [`collect_columns`] finds. `row` is `None` for a null
/// struct.
fn flatten_into_cells(group: &Type, row: Option<&Row>, cells: &mut Vec<String>) {
    let mut fields = row.into_iter().flat_map(Row::get_column_iter);
    for column in group.get_fields() {
        let field = fields.next().map_or(&Field::Null, |(_, field)| field);
        match field {
            _ if column.name() == PANDAS_INDEX => {}
            Field::Group(row) if is_struct(column) => flatten_into_cells(column, Some(row), cells),
            _ if is_struct(column) => flatten_into_cells(column, None, cells),
            Field::Group(_) | Field::ListInternal(_) | Field::MapInternal(_) => {
                cells.push(field_json(field, Some(column)).to_string());
            }
            Field::Bytes(bytes) if is_interval(column) => {
                cells.push(readable::interval_to_iso_duration(bytes.data()).unwrap_or_default());
            }
            _ => cells.push(field_text(field, column.get_basic_info().logical_type_ref())),
        }
    }
}

fn field_text(field: &Field, logical: Option<&LogicalType>) -> String {
    let is_local =
        matches!(logical, Some(LogicalType::Timestamp(time)) if !time.is_adjusted_to_u_t_c);
    let at = |count: i64, nanos: i128| Timestamp::from_nanosecond(i128::from(count) * nanos).ok();
    let civil = |count, nanos| at(count, nanos).map(|time| TimeZone::UTC.to_datetime(time));
    let timestamp = |count, nanos| {
        if is_local {
            civil(count, nanos).map(|local| local.to_string())
        } else {
            at(count, nanos).map(|time| time.to_string())
        }
    };
    let clock = |count, nanos| civil(count, nanos).map(|local| local.time().to_string());
    let nanos_in = |unit: &TimeUnit| match unit {
        TimeUnit::MILLIS => 1_000_000,
        TimeUnit::MICROS => 1_000,
        TimeUnit::NANOS => 1,
    };

    let text = match (field, logical) {
        (Field::Null, _) => None,
        (Field::Str(text), _) => Some(text.clone()),
        // Whole numbers this large have lost digits. In scientific notation, they are refused as
        // identifiers.
        (Field::Double(value), _) if value.is_finite() && value.abs() >= MIN_LOSSY_DOUBLE => {
            Some(format!("{value:E}").replace('E', "E+"))
        }
        (Field::Float16(value), _) if !value.is_finite() => None,
        (Field::Float(value), _) => value.is_finite().then(|| value.to_string()),
        (Field::Double(value), _) => value.is_finite().then(|| value.to_string()),
        (Field::Decimal(_), _) => Some(field.to_string().trim_end_matches('.').to_owned()),
        (Field::TimestampMillis(count), _) => timestamp(*count, 1_000_000),
        (Field::TimestampMicros(count), _) => timestamp(*count, 1_000),
        (Field::Long(count), Some(LogicalType::Timestamp(time))) => {
            timestamp(*count, nanos_in(&time.unit))
        }
        (Field::Date(days), _) => {
            civil(i64::from(*days), 86_400_000_000_000).map(|day| day.date().to_string())
        }
        (Field::TimeMillis(count), _) => clock(i64::from(*count), 1_000_000),
        (Field::TimeMicros(count), _) => clock(*count, 1_000),
        (Field::Long(count), Some(LogicalType::Time(time))) => clock(*count, nanos_in(&time.unit)),
        (Field::Bytes(bytes), Some(LogicalType::Uuid)) if bytes.len() == 16 => {
            let groups = [0..4, 4..6, 6..8, 8..10, 10..16];
            Some(groups.map(|group| hex::encode(&bytes.data()[group])).join("-"))
        }
        (Field::Bytes(bytes), _) => {
            let text = std::str::from_utf8(bytes.data());
            Some(text.map_or_else(|_| hex::encode(bytes.data()), str::to_owned))
        }
        (Field::Group(_) | Field::ListInternal(_) | Field::MapInternal(_), _) => {
            Some(field_json(field, None).to_string())
        }
        _ => Some(field.to_string()),
    };
    text.unwrap_or_default()
}

/// `column` is the field's declared type, which tells intervals from other bytes.
fn field_json(field: &Field, column: Option<&Type>) -> Value {
    fn child(column: Option<&Type>, index: usize) -> Option<&Type> {
        children(column?).get(index).map(|child| &**child)
    }

    match field {
        Field::Null => Value::Null,
        Field::Group(row) => row
            .get_column_iter()
            .enumerate()
            .map(|(index, (name, field))| (name.clone(), field_json(field, child(column, index))))
            .collect(),
        Field::ListInternal(list) => {
            // A list wraps its elements in a repeated group, except in older layouts.
            let is_list =
                column.is_some_and(|c| c.get_basic_info().converted_type() == ConvertedType::LIST);
            let repeated = if is_list { child(column, 0) } else { column };
            let is_wrapped = is_list && repeated.is_some_and(|group| children(group).len() == 1);
            let element = if is_wrapped { child(repeated, 0) } else { repeated };
            list.elements().iter().map(|field| field_json(field, element)).collect()
        }
        Field::MapInternal(map) => {
            let entry = child(column, 0);
            let name = |key: &Field| match key {
                Field::Bytes(bytes) if child(entry, 0).is_some_and(is_interval) => {
                    readable::interval_to_iso_duration(bytes.data()).unwrap_or_default()
                }
                _ => field_text(key, None),
            };
            map.entries()
                .iter()
                .map(|(key, value)| (name(key), field_json(value, child(entry, 1))))
                .collect()
        }
        Field::Bytes(bytes) if column.is_some_and(is_interval) => {
            readable::interval_to_iso_duration(bytes.data()).into()
        }
        Field::Str(_) | Field::Bytes(_) => field_text(field, None).into(),
        _ => {
            let text = field_text(field, None);
            serde_json::from_str(&text).unwrap_or(Value::String(text))
        }
    }
}
