//! Reads JSON records as the rows of a table, for lists of people.

use super::{JsonRecordReader, scalar_text};
use crate::unpack::Stream;
use serde_json::Value;
use std::collections::HashMap;

/// The most distinct fields in a file.
const MAX_FIELDS: usize = 1_000;
/// An object with a longer path stays JSON, because each of its fields would get a copy of that
/// path.
const MAX_PATH_BYTES: usize = 2_000;

/// Whether a text starts like a JSON object, or an array of them.
pub(crate) fn is_json(start: &[u8]) -> bool {
    let start = start.trim_ascii_start();
    let object = start.strip_prefix(b"[").unwrap_or(start).trim_ascii_start();
    object.strip_prefix(b"{").is_some_and(|rest| rest.trim_ascii_start().starts_with(b"\""))
}

/// The path and text of every field. Null is empty, and an array stays JSON.
pub(crate) fn flatten_record(record: &Value) -> Vec<(String, String)> {
    fn collect_fields(value: &Value, path: String, all: &mut Vec<(String, String)>) {
        match value {
            Value::Object(object) if path.len() <= MAX_PATH_BYTES => {
                let dot = if path.is_empty() { "" } else { "." };
                for (key, inner) in object {
                    collect_fields(inner, format!("{path}{dot}{key}"), all);
                }
            }
            Value::Array(_) | Value::Object(_) => all.push((path, value.to_string())),
            _ => all.push((path, scalar_text(value).unwrap_or_default())),
        }
    }
    let mut all = Vec::new();
    collect_fields(record, String::new(), &mut all);
    all
}

/// Yields each record's line and cells. Columns are numbered in the order in which their fields
/// first appear.
pub(crate) struct JsonTable {
    records: JsonRecordReader,
    columns: HashMap<String, usize>,
    /// The fields of the records so far.
    pub headings: Vec<String>,
}

impl JsonTable {
    pub fn new(reader: Stream) -> JsonTable {
        JsonTable {
            records: JsonRecordReader::new(reader, Some("email".to_owned())),
            columns: HashMap::new(),
            headings: Vec::new(),
        }
    }

    pub fn next_row(&mut self) -> Result<Option<(u64, Vec<String>)>, String> {
        let Some(record) = self.records.next_record()? else {
            return Ok(None);
        };
        let line = self.records.events.line();
        let record = record.map_err(|why| format!("line {line}: {why}"))?;
        let mut cells = vec![String::new(); self.headings.len()];
        for (name, text) in flatten_record(&record) {
            match self.columns.get(&name) {
                Some(column) => cells[*column] = text,
                None if cells.len() == MAX_FIELDS => {
                    return Err(format!("it has more than {MAX_FIELDS} fields"));
                }
                None => {
                    self.columns.insert(name.clone(), cells.len());
                    self.headings.push(name);
                    cells.push(text);
                }
            }
        }
        Ok(Some((line, cells)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flattening_a_record_does_not_copy_a_long_key_path_for_every_field() {
        let record = |length| serde_json::json!({ "k".repeat(length): { "a": 1, "b": 2 } });
        assert_eq!(flatten_record(&record(MAX_PATH_BYTES)).len(), 2);
        assert_eq!(flatten_record(&record(MAX_PATH_BYTES + 1)).len(), 1);
    }
}
