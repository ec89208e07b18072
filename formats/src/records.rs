//! Reads JSON records of any shape. The mapping names their fields, including nested ones, as it
//! names a table's columns.

pub(super) mod path;
pub(super) mod table;

use super::cells::MIN_LOSSY_DOUBLE;
use super::consent::{FileConsent, OptOutMark};
use super::events::JsonValueReader;
use super::header::{CellType, TYPE_SUFFIXES};
use super::ids::RowIdGenerator;
use super::names::{self, ActivityNameConverter};
use super::notes::Notes;
use super::order_items::{RepeatedOrderDetector, order_column};
use super::unpack::{Stream, format_names};
use super::values::{self, to_nfc};
use super::{OpenError, ReadSettings, Row, RowError, cloudevents, json};
use jiff::Timestamp;
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use sojourn_proto::v1;
use sojourn_types::Signal;
use sojourn_types::internal::kind_of;
use std::borrow::Cow;
use std::collections::{BTreeMap, VecDeque};

/// The source of records whose mapping names none.
const DEFAULT_SOURCE: &str = "import";
/// How deep in a wrapper such as `{"data": {"events": […]}}` the records may be.
const MAX_WRAPPER_DEPTH: usize = 3;

/// A record, or why the text is not one.
type Record = Result<Value, String>;

/// The objects of a file. An object that only wraps a list of records, as API responses do, yields
/// those records.
pub(super) struct JsonRecordReader {
    events: JsonValueReader,
    /// A field that every record has, if one is known.
    field: Option<String>,
    unwrapped: VecDeque<Box<RawValue>>,
}

impl JsonRecordReader {
    pub fn new(reader: Stream, field: Option<String>) -> JsonRecordReader {
        JsonRecordReader { events: JsonValueReader::new(reader), field, unwrapped: VecDeque::new() }
    }

    pub fn next_record(&mut self) -> Result<Option<Record>, String> {
        if self.unwrapped.is_empty() {
            if !self.events.advance()? {
                return Ok(None);
            }
            let text = self.events.text();
            let record = parse(text);
            if record.as_ref().is_ok_and(|record| self.has_field(record)) {
                return Ok(Some(record));
            }
            match self.unwrap_records(text, MAX_WRAPPER_DEPTH) {
                Some(records) => self.unwrapped = records,
                None => return Ok(Some(record)),
            }
        }
        Ok(self.unwrapped.pop_front().map(|text| parse(text.get().as_bytes())))
    }

    fn has_field(&self, record: &Value) -> bool {
        self.field.as_ref().is_some_and(|field| path::get(record, field).is_some())
    }

    /// The list of records inside an object, if there is one.
    fn unwrap_records(&self, text: &[u8], depth: usize) -> Option<VecDeque<Box<RawValue>>> {
        let members: BTreeMap<String, &RawValue> = serde_json::from_slice(text).ok()?;
        members.into_values().map(RawValue::get).find_map(|member| {
            if member.starts_with('{') && depth > 1 {
                return self.unwrap_records(member.as_bytes(), depth - 1);
            }
            let items: VecDeque<Box<RawValue>> = serde_json::from_str(member).ok()?;
            let mut first =
                items.iter().take(100).filter_map(|item| parse(item.get().as_bytes()).ok());
            let are_records = match self.field {
                Some(_) => first.any(|record| self.has_field(&record)),
                // With no known field to look for, accept a list that takes up over three quarters
                // of the text, unless it holds key-value pairs.
                None => {
                    member.len() * 4 > self.events.text().len() * 3
                        && first.next().is_some_and(|record| record.get("key").is_none())
                }
            };
            are_records.then_some(items)
        })
    }
}

fn parse(text: &[u8]) -> Record {
    match json::parse(&cloudevents::to_nfc(Cow::Borrowed(text))) {
        Ok(record) if record.is_object() => Ok(record),
        Ok(other) => Err(format!("the record is {}, expected an object", kind_of(&other))),
        Err(why) => Err(format!("the record is {why}")),
    }
}

pub(super) fn is_cloud_event(record: &Record) -> bool {
    record.as_ref().is_ok_and(|record| record.get("specversion").is_some())
}

pub(super) struct RecordRows {
    records: JsonRecordReader,
    /// Read in advance, to check that the file does not hold CloudEvents.
    first: Option<Record>,
    settings: ReadSettings,
    pub(super) types: ActivityNameConverter,
    /// Used if no field has the ID.
    ids: Option<RowIdGenerator>,
    number: u64,
    consent: Option<FileConsent>,
    pub(super) orders: Option<RepeatedOrderDetector>,
}

impl RecordRows {
    pub fn new(
        reader: Stream,
        settings: &ReadSettings,
        notes: Notes,
        name: &str,
    ) -> Result<RecordRows, OpenError> {
        let customer = settings.customer.first().map(|identifier| identifier.value.clone());
        let mut records = JsonRecordReader::new(reader, settings.kind.clone().or(customer));
        let first = records.next_record().map_err(OpenError::File)?;
        if first.as_ref().is_some_and(is_cloud_event) {
            cloudevents::check_mapping(settings).map_err(OpenError::Mapping)?;
        }

        let mut fields = Vec::new();
        if let Some(Ok(first)) = &first {
            // Truncate the paths to bound memory: thousands of fields can share one huge parent
            // key.
            path::for_each_leaf(first, "", &mut |path, _| {
                fields.push(String::from_iter(path.chars().take(200)));
            });
            let membership = settings.membership.mapped().map(|(_, field)| field);
            if settings.columns().chain(membership).any(|field| path::get(first, field).is_none()) {
                notes.add(&format!(
                    "the first record lacks a mapped field; its fields are {}",
                    format_names(&fields)
                ));
            }
        }

        if settings.customer.is_empty() {
            return Err(OpenError::Mapping(format!(
                "the customer is not mapped; add --customer NAME=FIELD (the fields are {})",
                format_names(&fields)
            )));
        }
        if settings.separator.is_some() || settings.escape.is_some() {
            let text = "--separator and --escape apply only to csv";
            return Err(OpenError::Mapping(text.to_owned()));
        }

        let is_free =
            |n: usize| settings.id.is_none() && settings.columns().all(|used| used != fields[n]);
        Ok(RecordRows {
            orders: order_column(&fields, is_free)
                .map(|n| RepeatedOrderDetector::new(&fields[n], false)),
            records,
            first,
            types: ActivityNameConverter::new(notes, settings),
            ids: (settings.id.is_none() && !settings.without_ids).then(|| RowIdGenerator::new(&[])),
            settings: settings.clone(),
            number: 0,
            consent: FileConsent::for_file(settings, name),
        })
    }

    /// Whether records have neither an ID nor a time, so that a repeat in another file cannot be
    /// told from a new event.
    pub fn lacks_ids_and_times(&self) -> bool {
        self.settings.id.is_none() && self.settings.time.is_none()
    }

    pub fn next_row(&mut self) -> Result<Option<Row>, String> {
        let record = match self.first.take() {
            Some(first) => Some(first),
            None => self.records.next_record()?,
        };
        let Some(record) = record else {
            return Ok(None);
        };
        self.number += 1;
        let record = record.map_err(|why| RowError::new("", why));
        let mark = match &record {
            Ok(record) => self.read_consent(record)?,
            Err(_) => OptOutMark::Unchanged,
        };
        let order = self
            .orders
            .as_ref()
            .zip(record.as_ref().ok())
            .and_then(|(orders, record)| scalar_text(path::get(record, orders.column())?));
        let signal = record.and_then(|record| Ok(mark.apply(self.record_to_signal(record)?)));
        let line = self.records.events.line();
        if let Some(orders) = &mut self.orders
            && let Some(order) = order
            && let Ok(signal) = &signal
        {
            orders.observe(order.as_bytes(), signal, line);
        }
        Ok(Some(Row { number: self.number, line, signal }))
    }

    fn read_consent(&self, record: &Value) -> Result<OptOutMark, String> {
        let Some(consent) = &self.consent else {
            return Ok(OptOutMark::Unchanged);
        };
        let settings = &self.settings;
        let fields = table::flatten_record(record);
        let named = fields.iter().map(|(name, text)| {
            (name.as_str(), if settings.is_missing(text) { "" } else { text.as_str() })
        });
        consent.read(settings, self.records.events.line(), named, || v1::Signal {
            id: settings
                .id
                .as_ref()
                .and_then(|field| required_field_text(settings, record, field).ok())
                .unwrap_or_else(|| record.to_string()),
            source: settings.source.as_deref().unwrap_or(DEFAULT_SOURCE).to_owned(),
            identifiers: extract_identifiers(settings, record).unwrap_or_default(),
            time: extract_time(settings, record).ok().flatten().map(|time| time.as_microsecond()),
            ..v1::Signal::default()
        })
    }

    fn record_to_signal(&mut self, record: Value) -> Result<Signal, RowError> {
        let settings = &self.settings;
        let text = |field: &str| required_field_text(settings, &record, field);

        let id = match (&settings.id, &mut self.ids) {
            (Some(field), _) => names::shorten_signal_id(text(field)?),
            (None, Some(ids)) => ids.next(std::iter::once(record.to_string().as_bytes())),
            (None, None) => String::new(),
        };
        let kind = match &settings.kind {
            Some(field) => self.types.signal_type(format!("{}{}", settings.prefix, text(field)?)),
            None => settings.constant.clone().unwrap_or_default(),
        };
        let mut signal =
            Signal::with_id(kind, id).source(settings.source.as_deref().unwrap_or(DEFAULT_SOURCE));
        if settings.activities_only {
            return Ok(signal);
        }

        signal.wire.identifiers = extract_identifiers(settings, &record)?;
        if let Some(time) = extract_time(settings, &record)? {
            signal = signal.time(time);
        }

        let attributes = extract_attributes(settings, &record)?;
        if !attributes.is_empty() {
            signal.wire.attributes = Value::Object(attributes).to_string().into();
        }
        let cell = |field: &str| optional_field_text(settings, &record, field);
        signal.wire.member_of.extend(settings.membership.read(cell, &settings.matched_departures)?);

        let data = extract_data(settings, record)?;
        if !data.is_empty() {
            signal = signal.data_bytes(Value::Object(data).to_string());
        }
        Ok(signal)
    }
}

fn extract_identifiers(
    settings: &ReadSettings,
    record: &Value,
) -> Result<Vec<v1::Identifier>, RowError> {
    crate::identifiers::read_non_blank(
        settings.customer.iter().map(|i| (i.name.as_str(), i.value.as_str())),
        |field| non_missing_value(settings, record, field).is_none(),
        |field| match non_missing_value(settings, record, field) {
            Some(number)
                if number.is_f64()
                    && number.as_f64().is_some_and(|n| n.abs() >= MIN_LOSSY_DOUBLE) =>
            {
                Err(RowError::new(
                    field,
                    "it is a floating-point number that has lost digits; export it as text",
                ))
            }
            _ => required_field_text(settings, record, field),
        },
    )
}

fn extract_time(settings: &ReadSettings, record: &Value) -> Result<Option<Timestamp>, RowError> {
    let Some(field) = &settings.time else {
        return Ok(None);
    };
    let mut time = required_field_text(settings, record, field)?;
    if let Some(field) = &settings.time_of_day {
        time = format!("{time} {}", required_field_text(settings, record, field)?);
    }
    settings.parse_time(field, &time).map(Some)
}

/// A field's value, unless it is null, blank or one of the missing values.
fn non_missing_value<'a>(
    settings: &ReadSettings,
    record: &'a Value,
    field: &str,
) -> Option<&'a Value> {
    path::get(record, field)
        .filter(|value| !value.as_str().is_some_and(|text| settings.is_missing(text.trim())))
}

/// The text of a string, number or boolean.
pub(super) fn scalar_text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(to_nfc(text.trim()).into_owned()),
        // pandas writes whole numbers as 7.0 when their column has gaps.
        Value::Number(number) => Some(number.to_string().trim_end_matches(".0").to_owned()),
        Value::Bool(value) => Some(value.to_string()),
        _ => None,
    }
}

fn required_field_text(
    settings: &ReadSettings,
    record: &Value,
    field: &str,
) -> Result<String, RowError> {
    let value = non_missing_value(settings, record, field)
        .ok_or_else(|| RowError::new(field, "it is missing or empty"))?;
    scalar_text(value).ok_or_else(|| {
        RowError::new(field, format!("it is {}, expected a string or a number", kind_of(value)))
    })
}

/// The text of a field, which is empty if the record lacks it.
fn optional_field_text(
    settings: &ReadSettings,
    record: &Value,
    field: &str,
) -> Result<String, RowError> {
    if crate::identifiers::is_blank(non_missing_value(settings, record, field)) {
        return Ok(String::new());
    }
    required_field_text(settings, record, field)
}

/// Splits `amount:number` into the field and its type.
fn split_type_suffix(name: &str) -> (&str, Option<CellType>) {
    let found = TYPE_SUFFIXES
        .iter()
        .find_map(|(ending, form)| Some((name.strip_suffix(ending)?, Some(*form))));
    found.unwrap_or((name, None))
}

fn convert_field(
    settings: &ReadSettings,
    record: &Value,
    field: &str,
    form: Option<CellType>,
) -> Result<Option<Value>, RowError> {
    let Some(value) = non_missing_value(settings, record, field) else {
        return Ok(None);
    };
    let form = match (form, value) {
        (None, _) | (Some(CellType::Number), Value::Number(_)) => return Ok(Some(value.clone())),
        (Some(CellType::Json), value) if !value.is_string() => return Ok(Some(value.clone())),
        (Some(form), _) => form,
    };
    let text = scalar_text(value).unwrap_or_else(|| value.to_string());
    let json = values::to_json(settings, field, &text, form, false)?;
    Ok(json.and_then(|json| serde_json::from_str(&json).ok()))
}

/// Attributes are named after the last part of their paths.
fn extract_attributes(
    settings: &ReadSettings,
    record: &Value,
) -> Result<Map<String, Value>, RowError> {
    let mut attributes = Map::new();
    for (field, form) in settings.attributes.iter().map(|name| split_type_suffix(name)) {
        if let Some(value) = convert_field(settings, record, field, form)?
            && let Some(name) = path::signal_data_keys(record, field).pop()
            && attributes.insert(name, value).is_some()
        {
            return Err(RowError::new(
                field,
                "another attribute has the same name; omit one from --attributes",
            ));
        }
    }
    Ok(attributes)
}

/// Data keeps the record's nesting. By default, it has every field that is not mapped to something
/// else.
fn extract_data(
    settings: &ReadSettings,
    mut record: Value,
) -> Result<Map<String, Value>, RowError> {
    let listed = settings.data.iter().flatten().filter(|name| !settings.data_json.contains(name));
    let json = settings.data_json.iter().map(|name| (name.as_str(), Some(CellType::Json)));
    let mut chosen = Vec::new();
    for (field, form) in listed.map(|name| split_type_suffix(name)).chain(json) {
        if let Some(value) = convert_field(settings, &record, field, form)? {
            chosen.push((field, path::signal_data_keys(&record, field), value));
        }
    }

    let mut data = Map::new();
    if settings.data.is_none() {
        let attributes = settings.attributes.iter().map(|name| split_type_suffix(name).0);
        let json = settings.data_json.iter().map(String::as_str);
        for field in settings.columns().chain(attributes).chain(json) {
            path::remove(&mut record, field);
        }
        if let Value::Object(rest) = record {
            data = rest;
            data.retain(|_, value| !value.is_null());
        }
    }

    for (field, keys, value) in chosen {
        if !path::insert(&mut data, &keys, value) {
            return Err(RowError::new(
                field,
                "it overlaps with another field of --data; omit one of them",
            ));
        }
    }
    Ok(data)
}
