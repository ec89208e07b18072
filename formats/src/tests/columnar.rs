//! Parquet columns that the library's row reader cannot handle by itself.

use super::exports::{BASE_MAPPING, open, read_rows_and_notes, settings};
use parquet::data_type::{ByteArrayType, FixedLenByteArrayType};
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::parser::parse_message_type;
use std::io::{Read as _, Seek as _};
use std::sync::Arc;

const INTERVAL: &str = "required fixed_len_byte_array(12) x (INTERVAL);";

/// A file with one row, in which every leaf of `columns` is 14 months, 2 days and an hour and 1.5
/// seconds.
fn parquet_file(columns: &str) -> Vec<u8> {
    let schema = format!("message m {{ required binary user (STRING); {columns} }}");
    let schema = Arc::new(parse_message_type(&schema).unwrap());
    let mut file = SerializedFileWriter::new(Vec::new(), schema, Arc::default()).unwrap();
    let mut group = file.next_row_group().unwrap();
    let mut user = group.next_column().unwrap().unwrap();
    user.typed::<ByteArrayType>().write_batch(&["a".into()], None, None).unwrap();
    user.close().unwrap();
    while let Some(mut column) = group.next_column().unwrap() {
        let value = [14_u32, 2, 3_601_500].map(u32::to_le_bytes).concat();
        let writer = column.typed::<FixedLenByteArrayType>();
        let level = writer.get_descriptor().max_def_level();
        writer.write_batch(&[value.into()], Some(&[level]), Some(&[0])).unwrap();
        column.close().unwrap();
    }
    group.close().unwrap();
    file.into_inner().unwrap()
}

fn read_error(bytes: &[u8]) -> String {
    let opened = settings(BASE_MAPPING).open_bytes("a.parquet", bytes.to_vec().into());
    opened.err().unwrap().to_string()
}

#[test]
fn a_parquet_interval_is_read_as_a_duration_at_any_depth() {
    let key = INTERVAL.replace(" x ", " key ");
    for (columns, data) in [
        (INTERVAL.to_owned(), r#"{"x":"*"}"#),
        (format!("optional group g {{ {INTERVAL} }}"), r#"{"g.x":"*"}"#),
        (
            format!("optional group g (LIST) {{ repeated group list {{ {INTERVAL} }} }}"),
            r#"{"g":["*"]}"#,
        ),
        (format!("repeated group g {{ {INTERVAL} }}"), r#"{"g":[{"x":"*"}]}"#),
        (
            format!("optional group g (MAP) {{ repeated group key_value {{ {key} {INTERVAL} }} }}"),
            r#"{"g":{"*":"*"}}"#,
        ),
    ] {
        let (found, _) =
            read_rows_and_notes(open("a.parquet", parquet_file(&columns), BASE_MAPPING));
        assert_eq!(found, [format!("a {}", data.replace('*', "P14M2DT1H1.5S"))]);
    }
}

#[test]
fn a_server_reads_lists_only_after_the_client_has_converted_the_file() {
    let convert = |columns: &str| {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, parquet_file(columns)).unwrap();
        crate::convert_for_upload(file.path()).unwrap()
    };
    assert!(convert(INTERVAL).is_none());

    let mut converted = convert(&format!("repeated group g {{ {INTERVAL} }}")).unwrap();
    let mut bytes = Vec::new();
    converted.rewind().unwrap();
    converted.read_to_end(&mut bytes).unwrap();
    let (found, _) = read_rows_and_notes(open("a.parquet", bytes, BASE_MAPPING));
    assert_eq!(found, [r#"a {"g":[{"x":"P14M2DT1H1.5S"}]}"#]);
}

#[test]
fn a_malformed_parquet_group_is_refused_with_its_column_name() {
    for columns in [
        "optional group g { }".to_owned(),
        format!("optional group g (LIST) {{ {INTERVAL} }}"),
        format!("optional group g (MAP) {{ {INTERVAL} }}"),
    ] {
        let error = read_error(&parquet_file(&columns));
        assert!(error.contains("its column \"g\""), "{columns}: {error}");
    }
}

#[test]
fn a_truncated_file_is_refused() {
    let bytes = parquet_file(INTERVAL);
    for length in 5..bytes.len() {
        let error = read_error(&bytes[..length]);
        assert!(error.contains("footer"), "{length}: {error}");
    }
}
