//! Converts a JSON request to protobuf, naming the field of any mistake.
//!
//! Each level is parsed only as far as its own keys. Embedded JSON, such as a signal's data, thus
//! reaches the RPC exactly as it was sent, and list items are counted before they are built.

use super::schema;
use crate::errors;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use prost::Message as _;
use prost_reflect::{
    DynamicMessage, EnumDescriptor, FieldDescriptor, Kind, MapKey, MessageDescriptor, Value,
};
use serde::Deserialize;
use serde_json::value::RawValue;
use sojourn_journey::data::time::Time;
use sojourn_proto::list_limits::MAX_REQUEST_ITEMS;
use std::collections::{BTreeMap, HashMap};
use std::str::FromStr;
use tonic::Status;

/// The maximum nesting of messages.
const MAX_DEPTH: usize = 32;
const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// Converts a request body. An empty body is an empty request.
///
/// # Errors
/// `INVALID_ARGUMENT`, with the field.
pub fn to_protobuf(schema: MessageDescriptor, body: &[u8]) -> Result<Vec<u8>, Status> {
    let body = body.strip_prefix(BYTE_ORDER_MARK).unwrap_or(body);
    if body.trim_ascii().is_empty() {
        return Ok(Vec::new());
    }
    let json: &RawValue = serde_json::from_slice(body)
        .map_err(|error| errors::invalid_field("body", format!("invalid JSON: {error}")))?;
    match Reader::default().read_message(schema, json, 0) {
        Ok(message) => Ok(message.encode_to_vec()),
        Err(InvalidField { path, problem }) => {
            let field = path.strip_prefix('.').unwrap_or("body");
            Err(errors::invalid_field(field, problem))
        }
    }
}

struct InvalidField {
    /// Such as `.signals[2].type`.
    path: String,
    problem: String,
}

impl InvalidField {
    fn new(problem: impl Into<String>) -> InvalidField {
        InvalidField { path: String::new(), problem: problem.into() }
    }

    fn nested_in(mut self, parent: std::fmt::Arguments<'_>) -> InvalidField {
        self.path = format!("{parent}{}", self.path);
        self
    }
}

type Object<'a> = BTreeMap<String, &'a RawValue>;

#[derive(Default)]
struct Reader {
    items: usize,
}

impl Reader {
    fn read_message(
        &mut self,
        schema: MessageDescriptor,
        json: &RawValue,
        depth: usize,
    ) -> Result<DynamicMessage, InvalidField> {
        if depth > MAX_DEPTH {
            return Err(InvalidField::new("nested too deeply"));
        }
        let mut message = DynamicMessage::new(schema.clone());
        for (key, json) in parse::<Object<'_>>(json, "an object")? {
            self.set_field(&mut message, &schema, &key, json, depth)
                .map_err(|invalid| invalid.nested_in(format_args!(".{key}")))?;
        }
        Ok(message)
    }

    fn set_field(
        &mut self,
        message: &mut DynamicMessage,
        schema: &MessageDescriptor,
        key: &str,
        json: &RawValue,
        depth: usize,
    ) -> Result<(), InvalidField> {
        let field = schema
            .get_field_by_name(key)
            .or_else(|| schema.get_field_by_json_name(key))
            .ok_or_else(|| unknown_field(schema, key))?;

        let value = match (json.get(), schema::holds_json(&field)) {
            // An empty value still selects its alternative, as in a worker's `"done": null`.
            ("null", true) => Value::Bytes(bytes::Bytes::new()),
            ("null", false) => return Ok(()),
            (text, true) => Value::Bytes(text.to_owned().into()),
            _ if schema::is_signal_time(&field) => parse_signal_time(message, json)?,
            _ => self.read_field(&field, json, depth)?,
        };

        let rivals: Vec<_> = match field.containing_oneof() {
            Some(oneof) => oneof.fields().collect(),
            None => vec![field.clone()],
        };
        if let Some(rival) = rivals.iter().find(|rival| message.has_field(rival)) {
            let problem = format!("cannot be combined with {}", rival.name());
            return Err(InvalidField::new(problem));
        }

        message.try_set_field(&field, value).map_err(|error| InvalidField::new(error.to_string()))
    }

    fn read_field(
        &mut self,
        field: &FieldDescriptor,
        json: &RawValue,
        depth: usize,
    ) -> Result<Value, InvalidField> {
        match field.kind() {
            Kind::Message(entry) if field.is_map() => self.read_map(&entry, json, depth),
            kind if field.is_list() => {
                let items: Vec<&RawValue> = parse(json, "a list")?;
                self.count_items(items.len())?;
                let values = items.into_iter().enumerate().map(|(index, item)| {
                    self.read_value(kind.clone(), item, depth)
                        .map_err(|invalid| invalid.nested_in(format_args!("[{index}]")))
                });
                values.collect::<Result<_, _>>().map(Value::List)
            }
            kind => self.read_value(kind, json, depth),
        }
    }

    fn read_map(
        &mut self,
        entry: &MessageDescriptor,
        json: &RawValue,
        depth: usize,
    ) -> Result<Value, InvalidField> {
        let entries: Object<'_> = parse(json, "an object")?;
        self.count_items(entries.len())?;
        let mut map = HashMap::new();
        for (name, json) in entries {
            let within = |invalid: InvalidField| invalid.nested_in(format_args!(".{name}"));
            let key = parse_map_key(&entry.map_entry_key_field().kind(), &name).map_err(within)?;
            let value = self.read_value(entry.map_entry_value_field().kind(), json, depth);
            map.insert(key, value.map_err(within)?);
        }
        Ok(Value::Map(map))
    }

    fn read_value(
        &mut self,
        kind: Kind,
        json: &RawValue,
        depth: usize,
    ) -> Result<Value, InvalidField> {
        Ok(match kind {
            Kind::Message(schema) => Value::Message(self.read_message(schema, json, depth + 1)?),
            Kind::Enum(schema) => Value::EnumNumber(parse_enum_number(&schema, json)?),
            Kind::Bool => Value::Bool(parse(json, "true or false")?),
            Kind::String => Value::String(parse(json, "a string")?),
            Kind::Double => Value::F64(parse(json, "a number")?),
            Kind::Float => Value::F32(parse(json, "a number")?),
            Kind::Bytes => {
                let bytes = BASE64_STANDARD
                    .decode(parse::<String>(json, "a base64 string")?)
                    .map_err(|_| InvalidField::new("expected a base64 string"))?;
                Value::Bytes(bytes.into())
            }
            _ => parse_integer(&kind, json.get().trim_matches('"'))?,
        })
    }

    fn count_items(&mut self, items: usize) -> Result<(), InvalidField> {
        self.items += items;
        if self.items > MAX_REQUEST_ITEMS {
            return Err(InvalidField::new(format!(
                "too many items: expected at most {MAX_REQUEST_ITEMS} in all lists of a request"
            )));
        }
        Ok(())
    }
}

fn parse<'a, T: Deserialize<'a>>(json: &'a RawValue, expected: &str) -> Result<T, InvalidField> {
    serde_json::from_str(json.get()).map_err(|_| InvalidField::new(format!("expected {expected}")))
}

/// Reads a signal's time. A date has no unit to guess, so it also sets the signal's `exact_time`.
fn parse_signal_time(signal: &mut DynamicMessage, json: &RawValue) -> Result<Value, InvalidField> {
    if let Ok(number) = parse_integer(&Kind::Int64, json.get().trim_matches('"')) {
        return Ok(number);
    }
    let text = serde_json::from_str::<String>(json.get()).unwrap_or_default();
    let time = Time::parse(&text).map_err(|_| {
        InvalidField::new(
            "expected an integer of microseconds since 1970, or an RFC 3339 time such as 2026-03-01T09:30:00Z",
        )
    })?;
    signal
        .try_set_field_by_name("exact_time", Value::Bool(true))
        .map_err(|error| InvalidField::new(error.to_string()))?;
    Ok(Value::I64(time.0))
}

fn parse_integer(kind: &Kind, digits: &str) -> Result<Value, InvalidField> {
    fn parse_in_range<T: FromStr + std::fmt::Display>(
        digits: &str,
        min: T,
        max: T,
    ) -> Result<T, InvalidField> {
        let problem = |_| InvalidField::new(format!("expected an integer from {min} to {max}"));
        digits.parse().map_err(problem)
    }
    Ok(match kind {
        Kind::Uint32 | Kind::Fixed32 => Value::U32(parse_in_range(digits, 0, u32::MAX)?),
        Kind::Uint64 | Kind::Fixed64 => Value::U64(parse_in_range(digits, 0, u64::MAX)?),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => {
            Value::I32(parse_in_range(digits, i32::MIN, i32::MAX)?)
        }
        _ => Value::I64(parse_in_range(digits, i64::MIN, i64::MAX)?),
    })
}

fn parse_map_key(kind: &Kind, name: &str) -> Result<MapKey, InvalidField> {
    let key = match kind {
        Kind::String => Some(MapKey::String(name.to_owned())),
        Kind::Bool => name.parse().ok().map(MapKey::Bool),
        _ => parse_integer(kind, name)?.into_map_key(),
    };
    key.ok_or_else(|| InvalidField::new("invalid key"))
}

fn parse_enum_number(schema: &EnumDescriptor, json: &RawValue) -> Result<i32, InvalidField> {
    let name = serde_json::from_str::<String>(json.get()).unwrap_or_default();
    let value = schema.get_value_by_name(&name).ok_or_else(|| {
        let names: Vec<_> = schema.values().map(|v| v.name().to_owned()).collect();
        InvalidField::new(format!("expected one of {}", names.join(", ")))
    })?;
    Ok(value.number())
}

fn unknown_field(schema: &MessageDescriptor, key: &str) -> InvalidField {
    let names: Vec<_> = schema.fields().map(|f| f.name().to_owned()).collect();
    InvalidField::new(match schema::closest_name(key, names.iter()) {
        Some(name) => format!("unknown field; did you mean {name}?"),
        None if names.is_empty() => "unknown field; this object has no fields".to_owned(),
        None => format!("unknown field; expected one of {}", names.join(", ")),
    })
}
