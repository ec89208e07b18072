//! Reads OCEL's JSON format.

use super::{OcelItem, RawEvent, ReadPass, attribute_kind};
use crate::read::values::JsonScanner;
use crate::read::{Attribute, Error, Kind};
use serde::Deserialize;
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::collections::VecDeque;
use std::io::BufRead;

pub(super) struct JsonItemReader<R> {
    values: JsonScanner<R>,
    wanted: ReadPass,
    /// The top-level array being read.
    list: Option<Section>,
    /// Attribute declarations from the last event type that have not been returned yet.
    declared: VecDeque<OcelItem>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Section {
    Objects,
    Events,
    EventTypes,
}

#[derive(Deserialize)]
struct ObjectValue<'a> {
    #[serde(borrow)]
    id: &'a RawValue,
    #[serde(borrow, rename = "type")]
    kind: Cow<'a, str>,
}

#[derive(Deserialize)]
struct EventValue<'a> {
    #[serde(borrow, default)]
    id: Option<&'a RawValue>,
    #[serde(borrow, default, rename = "type")]
    kind: Option<Cow<'a, str>>,
    #[serde(borrow, default)]
    time: Option<&'a RawValue>,
    #[serde(borrow, default)]
    attributes: Option<Vec<AttributeValue<'a>>>,
    #[serde(borrow, default)]
    relationships: Option<Vec<Relationship<'a>>>,
}

#[derive(Deserialize)]
struct AttributeValue<'a> {
    #[serde(borrow)]
    name: Cow<'a, str>,
    #[serde(borrow, default)]
    value: Option<&'a RawValue>,
}

#[derive(Deserialize)]
struct Relationship<'a> {
    #[serde(borrow, rename = "objectId")]
    object: &'a RawValue,
}

#[derive(Deserialize)]
struct OcelTypeDeclaration {
    name: String,
    #[serde(default)]
    attributes: Option<Vec<TypeAttribute>>,
}

#[derive(Deserialize)]
struct TypeAttribute {
    name: String,
    #[serde(rename = "type")]
    kind: String,
}

/// Whether the start of a JSON file has one of OCEL's top-level keys.
pub(super) fn is_ocel(begin: &[u8]) -> bool {
    let mut values = JsonScanner::new(begin);
    loop {
        match values.next_key() {
            Ok(Some(key)) if is_section_key(&key) => return true,
            Ok(Some(_)) => {}
            Ok(None) | Err(_) => return false,
        }
        if values.skip_value().is_err() {
            return false;
        }
    }
}

fn is_section_key(key: &str) -> bool {
    let key = key.strip_prefix("ocel:").unwrap_or(key);
    matches!(key, "objectTypes" | "eventTypes" | "objects" | "events" | "global-log")
}

impl<R: BufRead> JsonItemReader<R> {
    pub fn new(reader: R, wanted: ReadPass) -> JsonItemReader<R> {
        JsonItemReader {
            values: JsonScanner::new(reader),
            wanted,
            list: None,
            declared: VecDeque::new(),
        }
    }

    pub fn next(&mut self) -> Result<Option<OcelItem>, Error> {
        loop {
            if let Some(part) = self.declared.pop_front() {
                return Ok(Some(part));
            }

            let Some(list) = self.list else {
                if !self.next_list()? {
                    return Ok(None);
                }
                continue;
            };
            if !self.values.next_element()? {
                self.list = None;
                continue;
            }

            match (list, self.wanted) {
                (Section::Objects, ReadPass::Objects) => {
                    let (line, text) = self.values.next_value()?;
                    let object: ObjectValue<'_> = parse_value(line, text, "object")?;
                    return Ok(Some(OcelItem::Object {
                        id: text_and_kind(object.id).0,
                        kind: object.kind.into_owned(),
                        line,
                    }));
                }
                (Section::Events, ReadPass::Events) => {
                    let (line, text) = self.values.next_value()?;
                    let event = parse_value(line, text, "event")?;
                    return to_raw_event(line, event).map(|event| Some(OcelItem::Event(event)));
                }
                (Section::EventTypes, ReadPass::Objects) => {
                    let (line, text) = self.values.next_value()?;
                    let event: OcelTypeDeclaration = parse_value(line, text, "event type")?;
                    let attributes = event.attributes.into_iter().flatten();
                    self.declared.extend(attributes.map(|one| OcelItem::Declared {
                        event: event.name.clone(),
                        name: one.name,
                        kind: attribute_kind(&one.kind),
                    }));
                }
                _ => self.values.skip_value()?,
            }
        }
    }

    /// Goes to the next list; `false` at the end of the file.
    fn next_list(&mut self) -> Result<bool, Error> {
        while let Some(key) = self.values.next_key()? {
            let list = match key.as_str() {
                "objects" => Section::Objects,
                "events" => Section::Events,
                "eventTypes" => Section::EventTypes,
                "ocel:events" | "ocel:objects" | "ocel:global-log" => {
                    let text = "the file is OCEL 1.0, expected OCEL 2.0";
                    return Err(Error::new(self.values.line(), text));
                }
                _ => {
                    self.values.skip_value()?;
                    continue;
                }
            };
            self.values.open_list(&key)?;
            self.list = Some(list);
            return Ok(true);
        }
        Ok(false)
    }
}

fn parse_value<'a, T: Deserialize<'a>>(line: u64, text: &'a [u8], what: &str) -> Result<T, Error> {
    serde_json::from_slice(text).map_err(|e| {
        let line = line + (e.line() as u64).saturating_sub(1);
        // Drop serde's position, which is relative to this value rather than to the file.
        let text = e.to_string();
        let why = text.split(" at line ").next().unwrap_or_default();
        Error::new(line, format!("the {what} cannot be read: {why}"))
    })
}

fn to_raw_event(line: u64, event: EventValue<'_>) -> Result<RawEvent, Error> {
    let text = |value: Option<&RawValue>| value.map_or_else(String::new, |v| text_and_kind(v).0);
    let mut part = RawEvent {
        line,
        id: text(event.id),
        kind: event.kind.map_or_else(String::new, Cow::into_owned),
        time: text(event.time),
        ..RawEvent::default()
    };
    for attribute in event.attributes.into_iter().flatten() {
        let (text, kind) = attribute.value.map(text_and_kind).unwrap_or_default();
        part.attributes.push(Attribute::new(attribute.name, kind, text), line)?;
    }
    let objects = event.relationships.into_iter().flatten();
    part.objects = objects.map(|one| text_and_kind(one.object).0).collect();
    Ok(part)
}

/// A JSON value's text and data type. Numbers keep all their digits.
fn text_and_kind(value: &RawValue) -> (String, Kind) {
    let json = value.get();
    let kind = match json.as_bytes().first() {
        Some(b'"') => {
            // The syntax was already checked when the `RawValue` was parsed.
            let text = serde_json::from_str(json).unwrap_or_default();
            return (text, Kind::Text);
        }
        Some(b'n') => return (String::new(), Kind::Text),
        Some(b't' | b'f') => Kind::Bool,
        Some(b'[' | b'{') => Kind::Text,
        _ if json.contains(['.', 'e', 'E']) => Kind::Float,
        _ => Kind::Int,
    };
    (json.to_owned(), kind)
}
