//! Reads CloudEvents 1.0 in the JSON event format.

use super::events::JsonValueReader;
use super::mapping::Mapping;
use super::names::{self, ActivityNameConverter};
use super::notes::Notes;
use super::{ReadSettings, Row, RowError, json, numbers};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Map, Value};
use sojourn_proto::v1;
use sojourn_types::Signal;
use sojourn_types::internal::kind_of;
use std::borrow::Cow;
use std::io::BufRead;
use unicode_normalization::{UnicodeNormalization as _, is_nfc};

pub(super) struct EventRows {
    events: JsonValueReader,
    mapping: Mapping,
    number: u64,
    notes: Notes,
    pub(super) types: ActivityNameConverter,
    /// The first `source` in the file. Tracked only if the mapping overrides the events' sources.
    first: Option<String>,
}

impl EventRows {
    pub fn new(
        reader: Box<dyn BufRead + Send>,
        mapping: &ReadSettings,
        notes: Notes,
    ) -> Result<EventRows, String> {
        check_mapping(mapping)?;
        Ok(EventRows {
            events: JsonValueReader::new(reader),
            mapping: mapping.mapping.clone(),
            number: 0,
            types: ActivityNameConverter::new(notes.clone(), mapping),
            notes,
            first: None,
        })
    }

    pub fn skip_row(&mut self) -> Result<bool, String> {
        let more = self.events.advance()?;
        self.number += u64::from(more);
        if more && self.mapping.source.is_some() && self.first.is_none() {
            let event: Option<Value> = serde_json::from_slice(self.events.text()).ok();
            let source = event.as_ref().and_then(|event| event.get("source")?.as_str());
            self.first = source.map(str::to_owned);
        }
        Ok(more)
    }

    pub fn next_row(&mut self) -> Result<Option<Row>, String> {
        if !self.skip_row()? {
            return Ok(None);
        }
        Ok(Some(Row { number: self.number, line: self.events.line(), signal: self.build_signal() }))
    }

    /// Returns the event's signal ID. CloudEvents IDs are unique only within a source, so if the
    /// mapping overrides the source, events from any source but the file's first get a hash of
    /// their original source appended.
    fn signal_id_for(&self, event: &Map<String, Value>) -> Result<String, RowError> {
        let id = required_text(event, "id")?;
        let own = event.get("source").and_then(Value::as_str);
        Ok(match own {
            Some(own) if self.mapping.source.is_some() && self.first.as_deref() != Some(own) => {
                format!("{id}-{}", names::hash(own))
            }
            _ => id.to_owned(),
        })
    }

    fn build_signal(&mut self) -> Result<Signal, RowError> {
        let what = self.events.value_noun();
        let text_of = numbers::quote_large_integers(self.events.text());
        if let Cow::Owned(_) = &text_of {
            self.notes.add(
                "whole numbers larger than 64 bits were imported as text to keep all their digits",
            );
        }

        let text_of = to_nfc(text_of);
        let event: Value = serde_json::from_slice(&text_of)
            .map_err(|e| RowError::new("", format!("the {what} is not json: {e}")))?;
        let Value::Object(mut event) = event else {
            return Err(RowError::new(
                "",
                format!("the {what} is {}, expected an object", kind_of(&event)),
            ));
        };
        // The CloudEvents specification treats a null attribute as absent.
        event.retain(|_, value| !value.is_null());
        decode_data(&mut event)?;

        if !event.contains_key("specversion") {
            self.notes.add("to read JSON that is not CloudEvents, name its fields with --type, --customer and --time");
            return Err(RowError::new(
                "specversion",
                "it is missing, expected a CloudEvent 1.0 in structured form",
            ));
        }
        let version = required_text(&event, "specversion")?;
        if version != "1.0" {
            return Err(RowError::new(
                "specversion",
                format!("unknown version {version:?}, expected \"1.0\""),
            ));
        }

        let kind = format!("{}{}", self.mapping.prefix, required_text(&event, "type")?);
        if !self.mapping.keep_types {
            names::reject_reserved_type("type", &kind)?;
        }
        let kind = self.types.signal_type(kind);
        let source = match &self.mapping.source {
            Some(source) => source.clone(),
            None => names::to_source_name(required_text(&event, "source")?),
        };
        let id = names::shorten_signal_id(self.signal_id_for(&event)?);
        let mut signal = Signal::with_id(kind, id).source(source);

        if event.contains_key("time") {
            signal = signal.time(self.mapping.parse_time("time", required_text(&event, "time")?)?);
        }
        signal.wire.identifiers = crate::identifiers::read_non_blank(
            self.mapping.customer.iter().map(|i| (i.name.as_str(), i)),
            |i| crate::identifiers::is_blank(value_at(&event, &i.value)),
            |i| text_at_path(&event, &i.value),
        )?;
        if self.mapping.customer.is_empty() {
            signal = signal.customer("subject", required_text(&event, "subject")?);
        }
        if let Some(data) = event.get("data") {
            signal = signal.data_bytes(json::to_signal_data(data));
        }
        if let Some(attributes) = event.get(ATTRIBUTES_EXTENSION) {
            signal.wire.attributes = parse_customer_attributes(attributes)?.into();
        }
        if let Some(flag) = event.get(EDIT_LISTS_EXTENSION) {
            signal.wire.edit_lists = parse_edit_lists(flag)?;
        }
        if let Some(accounts) = event.get(MEMBER_OF_EXTENSION) {
            signal.wire.member_of = parse_member_of(accounts)?;
        }
        if let Some(trace) = event.get("traceparent").and_then(Value::as_str) {
            signal = signal.traceparent(trace);
        }

        Ok(signal)
    }
}

/// Refuses a mapping that names fields which every CloudEvent has.
pub(super) fn check_mapping(mapping: &Mapping) -> Result<(), String> {
    for (key, set) in [
        ("type", mapping.kind.is_some()),
        ("type-const", mapping.constant.is_some()),
        ("id", mapping.id.is_some()),
        ("time", mapping.time.is_some()),
        ("time-of-day", mapping.time_of_day.is_some()),
        ("data", mapping.data.is_some()),
        ("data-json", !mapping.data_json.is_empty()),
        ("attributes", !mapping.attributes.is_empty()),
        ("separator", mapping.separator.is_some()),
        ("escape", mapping.escape.is_some()),
    ] {
        if set {
            return Err(format!("--{key} applies only to csv; a CloudEvent has its own"));
        }
    }
    Ok(())
}

/// The extension attribute that sets attributes of the customer.
const ATTRIBUTES_EXTENSION: &str = "customerattributes";
/// The extension attribute that sets the signal's `edit_lists`.
const EDIT_LISTS_EXTENSION: &str = "editlists";

/// The extension attribute that sets the signal's `member_of`. Directories already use `memberof`
/// for groups, and events that have it must keep their meaning.
const MEMBER_OF_EXTENSION: &str = "sojournmemberof";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct MemberOfEntry {
    account_id: String,
    #[serde(default)]
    role: Option<String>,
    #[serde(default)]
    left: bool,
}

/// Accepts a list, or its JSON text.
fn parse_member_of(value: &Value) -> Result<Vec<v1::MemberOf>, RowError> {
    let entries: Result<Vec<MemberOfEntry>, _> = match value {
        Value::String(text) => serde_json::from_str(text),
        other => serde_json::from_value(other.clone()),
    };
    let entries = entries.map_err(|error| {
        let expected = r#"expected a list such as [{"account_id": "acme", "role": "admin"}]"#;
        RowError::new(MEMBER_OF_EXTENSION, format!("{error}; {expected}"))
    })?;

    let entries = entries.into_iter().map(|entry| v1::MemberOf {
        account_id: entry.account_id,
        role: entry.role.unwrap_or_default(),
        left: entry.left,
    });
    Ok(entries.collect())
}

/// Accepts a Boolean, or its text, which is how a header carries it.
fn parse_edit_lists(value: &Value) -> Result<bool, RowError> {
    let flag = value.as_bool().or_else(|| value.as_str()?.to_ascii_lowercase().parse().ok());
    flag.ok_or_else(|| RowError::new(EDIT_LISTS_EXTENSION, "expected true or false"))
}

/// Accepts an object, or its JSON text, because CloudEvents libraries allow only scalar extension
/// attributes.
fn parse_customer_attributes(value: &Value) -> Result<String, RowError> {
    let parsed = value.as_str().map(|text| json::parse(text.as_bytes()));
    match parsed.as_ref().map_or(Some(value), |parsed| parsed.as_ref().ok()) {
        Some(object @ Value::Object(_)) => Ok(object.to_string()),
        _ => Err(RowError::new(
            ATTRIBUTES_EXTENSION,
            "expected a JSON object, or a string that contains one",
        )),
    }
}

/// Whether data of this media type (in lower case, without parameters) is read as text rather than
/// as JSON.
pub fn is_text_media_type(media: &str) -> bool {
    !is_json_media_type(media)
        && (media.starts_with("text/") || media.ends_with("/xml") || media.ends_with("+xml"))
}

fn is_json_media_type(media: &str) -> bool {
    media.ends_with("/json") || media.ends_with("+json")
}

/// Checks that the data is JSON or text, and decodes `data_base64`, which some libraries always
/// use, into `data`.
fn decode_data(event: &mut Map<String, Value>) -> Result<(), RowError> {
    let media = event
        .get("datacontenttype")
        .and_then(Value::as_str)
        .unwrap_or("application/json")
        .split(';')
        .next()
        .unwrap_or_default()
        .trim()
        .to_ascii_lowercase();
    let is_text = is_text_media_type(&media);

    if let Some(packed) = event.remove("data_base64") {
        let wrong = |message: &str| RowError::new("data_base64", message);
        if event.contains_key("data") {
            return Err(wrong("the event also has data; expected only one of them"));
        }
        let bytes = packed
            .as_str()
            .and_then(|text| BASE64_STANDARD.decode(text).ok())
            .ok_or_else(|| wrong("it is not valid base64"))?;
        let data = if is_text {
            let text = String::from_utf8(bytes);
            Value::String(text.map_err(|_| wrong("the decoded data is not valid UTF-8"))?)
        } else {
            json::parse(&bytes).map_err(|why| wrong(&format!("the decoded data is {why}")))?
        };
        if !data.is_null() {
            event.insert("data".to_owned(), data);
        }
    }

    let wrong = |message: String| Err(RowError::new("datacontenttype", message));
    match event.get("data") {
        // Many HTTP clients send text/plain by default. Read as text, the fields would be hidden
        // from journeys.
        Some(Value::String(text)) if is_text && is_json_object(text) => {
            wrong(format!("it is {media:?}, but the data is a JSON object; use application/json"))
        }
        Some(_) if !is_text && !is_json_media_type(&media) => {
            wrong(format!("{media:?} is not supported; expected application/json or a text type"))
        }
        _ => Ok(()),
    }
}

fn is_json_object(text: &str) -> bool {
    text.trim_start().starts_with('{') && serde_json::from_str::<IgnoredAny>(text).is_ok()
}

/// Normalises text to Unicode NFC, so that a letter followed by a combining accent equals the
/// precomposed letter.
pub(super) fn to_nfc(json: Cow<'_, [u8]>) -> Cow<'_, [u8]> {
    match std::str::from_utf8(&json) {
        Ok(text) if !text.is_ascii() && !is_nfc(text) => {
            Cow::Owned(text.nfc().collect::<String>().into_bytes())
        }
        _ => json,
    }
}

fn required_text<'a>(event: &'a Map<String, Value>, key: &str) -> Result<&'a str, RowError> {
    match event.get(key) {
        Some(Value::String(text)) if !text.trim().is_empty() => Ok(text.trim()),
        Some(Value::String(_)) => Err(RowError::new(key, "it is empty, expected a string")),
        Some(other) => {
            Err(RowError::new(key, format!("it is {}, expected a string", kind_of(other))))
        }
        None => Err(RowError::new(key, "it is missing")),
    }
}

fn value_at<'e>(event: &'e Map<String, Value>, path: &str) -> Option<&'e Value> {
    let mut parts = path.split('.');
    let first = parts.next().and_then(|part| event.get(part));
    let found = parts.try_fold(first, |at, part| at.map(|value| value.get(part)));
    found.flatten()
}

/// The text or number at a path such as `data.application.id`.
fn text_at_path(event: &Map<String, Value>, path: &str) -> Result<String, RowError> {
    match value_at(event, path) {
        Some(Value::String(text)) if !text.is_empty() => Ok(text.clone()),
        Some(Value::Number(number)) => Ok(number.to_string()),
        Some(other) => {
            Err(RowError::new(path, format!("it is {}, expected a string", json_type_name(other))))
        }
        None => Err(RowError::new(path, "it is missing")),
    }
}

fn json_type_name(value: &Value) -> &'static str {
    if value == "" { "empty" } else { kind_of(value) }
}
