//! Finds the columns of a file, and their first values, without a mapping.

use crate::audience::first_rows;
use crate::cells::is_error_or_uncalculated;
use crate::mapping::{DateOrder, Format, Mapping};
use crate::records::{self, JsonRecordReader, path};
use crate::unpack::Stream;
use jiff::tz::TimeZone;
use sojourn_paths::read::{Xes, key};
use std::io::Read as _;

/// How much of a file is sampled.
const MAX_SAMPLE_BYTES: u64 = 1 << 20;
const MAX_SAMPLE_RECORDS: usize = 200;
/// The most columns that are listed, and the longest name of one.
const MAX_COLUMNS: usize = 1_000;
const MAX_NAME_BYTES: usize = 400;
/// Only the start of a longer value is kept.
const MAX_VALUE_CHARS: usize = 100;

pub(super) struct Layout {
    pub format: Format,
    pub is_cloud_events: bool,
    pub columns: Vec<Column>,
}

pub(super) struct Column {
    pub name: String,
    /// The first values that are not empty.
    pub values: Vec<String>,
}

impl Column {
    /// How many of the values are times, if dates are read in this order.
    pub fn count_times(&self, order: Option<DateOrder>) -> usize {
        let mapping =
            Mapping { zone: Some(TimeZone::UTC), date_order: order, ..Mapping::default() };
        self.values.iter().filter(|value| mapping.parse_time("", value).is_ok()).count()
    }

    pub fn holds_dates(&self) -> bool {
        let times =
            self.count_times(Some(DateOrder::Day)).max(self.count_times(Some(DateOrder::Month)));
        times * 2 > self.values.len()
    }
}

impl Layout {
    pub fn read(reader: Stream, format: Format) -> Result<Layout, String> {
        let mut layout = Layout { format, is_cloud_events: false, columns: Vec::new() };
        match format {
            Format::Csv => layout.read_table(reader)?,
            Format::Cloudevents => layout.read_records(reader)?,
            Format::Xes => layout.read_xes(reader)?,
            Format::Ocel => [key::CASE, key::ACTIVITY, key::TIME, key::ID]
                .iter()
                .for_each(|key| layout.add(key, "")),
        }
        if layout.columns.is_empty() { Err("it is empty".to_owned()) } else { Ok(layout) }
    }

    pub fn format_name(&self) -> &'static str {
        match self.format {
            Format::Csv => "table",
            Format::Cloudevents if self.is_cloud_events => "cloudevents",
            Format::Cloudevents => "json",
            Format::Xes => "xes",
            Format::Ocel => "ocel",
        }
    }

    pub fn has_dates(&self) -> bool {
        self.format == Format::Ocel
            || (self.columns.len() > 1 && self.columns.iter().any(Column::holds_dates))
    }

    fn add(&mut self, name: &str, value: &str) {
        let at = match self.columns.iter().position(|column| column.name == name) {
            Some(at) => at,
            None if name.is_empty()
                || name.len() > MAX_NAME_BYTES
                || self.columns.len() == MAX_COLUMNS =>
            {
                return;
            }
            None => {
                self.columns.push(Column { name: name.to_owned(), values: Vec::new() });
                self.columns.len() - 1
            }
        };
        if !value.is_empty() {
            self.columns[at].values.push(value.chars().take(MAX_VALUE_CHARS).collect());
        }
    }

    fn read_table(&mut self, reader: Stream) -> Result<(), String> {
        let rows = first_rows(Box::new(reader.take(MAX_SAMPLE_BYTES)))?;
        let Some((header, rows)) = rows.split_first() else {
            return Ok(());
        };
        for (column, name) in header.iter().enumerate() {
            self.add(name, "");
            for value in rows.iter().filter_map(|row| row.get(column)) {
                if !is_error_or_uncalculated(value) {
                    self.add(name, value);
                }
            }
        }
        Ok(())
    }

    fn read_records(&mut self, reader: Stream) -> Result<(), String> {
        let mut all = JsonRecordReader::new(reader, None);
        for number in 0..MAX_SAMPLE_RECORDS {
            let Some(record) = all.next_record()? else {
                break;
            };
            self.is_cloud_events |= number == 0 && records::is_cloud_event(&record);
            if let Ok(record) = &record {
                path::for_each_leaf(record, "", &mut |name, value| {
                    self.add(name, &records::scalar_text(value).unwrap_or_default())
                });
            }
        }
        Ok(())
    }

    fn read_xes(&mut self, reader: Stream) -> Result<(), String> {
        let mut log = Xes::new(reader);
        for _ in 0..MAX_SAMPLE_RECORDS {
            let Some(event) = log.next_event().map_err(|e| e.to_string())? else {
                break;
            };
            if let Some(case) = &event.case {
                self.add(key::CASE, &case.name.text);
                for attribute in &case.attributes {
                    self.add(
                        &format!("{}{}", key::CASE_PREFIX, attribute.key),
                        &attribute.value.text,
                    );
                }
            }
            for attribute in &event.attributes {
                self.add(&attribute.key, &attribute.value.text);
            }
        }
        Ok(())
    }
}
