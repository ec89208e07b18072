//! Converts a protobuf response to JSON.

use super::schema;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MapKey, MessageDescriptor, Value};
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// The largest integer that JavaScript and jq read exactly. Larger ones are written as strings.
const MAX_SAFE_INTEGER: u64 = (1 << 53) - 1;

/// Converts an encoded message.
///
/// # Errors
/// The message does not match its schema.
pub fn to_json(schema: MessageDescriptor, encoded: &[u8]) -> Result<Vec<u8>, String> {
    let message = DynamicMessage::decode(schema, encoded).map_err(|error| error.to_string())?;
    let mut json =
        serde_json::to_vec(&MessageAsJson(&message)).map_err(|error| error.to_string())?;
    json.push(b'\n');
    Ok(json)
}

struct MessageAsJson<'a>(&'a DynamicMessage);

impl Serialize for MessageAsJson<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        use prost_reflect::ReflectMessage as _;
        let message = self.0;
        let schema = self.0.descriptor();
        // Zeros and empty lists are written, so that a reader never has to know the defaults.
        let mut fields =
            schema.fields().filter(|field| !field.supports_presence() || message.has_field(field));
        let is_wrapper = matches!(
            schema.full_name(),
            schema::VALUE_MESSAGE_NAME | "sojourn.v1.ListValue" | "sojourn.v1.MapValue"
        );
        if is_wrapper {
            return match fields.find(|field| field.name() != "null") {
                Some(field) => {
                    FieldAsJson(&field, &message.get_field(&field)).serialize(serializer)
                }
                None => serializer.serialize_none(),
            };
        }
        let mut object = serializer.serialize_map(None)?;
        for field in fields {
            object
                .serialize_entry(field.name(), &FieldAsJson(&field, &message.get_field(&field)))?;
        }
        object.end()
    }
}

/// A field's value, or one item of it.
struct FieldAsJson<'a>(&'a FieldDescriptor, &'a Value);

impl Serialize for FieldAsJson<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let FieldAsJson(field, value) = *self;
        match value {
            Value::I64(n) if n.unsigned_abs() > MAX_SAFE_INTEGER => serializer.collect_str(n),
            Value::U64(n) if *n > MAX_SAFE_INTEGER => serializer.collect_str(n),
            Value::I64(n) => n.serialize(serializer),
            Value::U64(n) => n.serialize(serializer),
            Value::I32(n) => n.serialize(serializer),
            Value::U32(n) => n.serialize(serializer),
            Value::F32(n) => n.serialize(serializer),
            Value::F64(n) => n.serialize(serializer),
            Value::Bool(value) => value.serialize(serializer),
            Value::String(text) => text.serialize(serializer),
            Value::Bytes(json) if schema::holds_json(field) => {
                serialize_embedded_json(json, serializer)
            }
            Value::Bytes(bytes) => BASE64_STANDARD.encode(bytes).serialize(serializer),
            Value::Message(message) => MessageAsJson(message).serialize(serializer),
            Value::List(items) => {
                serializer.collect_seq(items.iter().map(|i| FieldAsJson(field, i)))
            }
            Value::EnumNumber(number) => {
                // During an upgrade, a newer owner can return a value that this node has no name
                // for.
                match field.kind().as_enum().and_then(|e| e.get_value(*number)) {
                    Some(value) => value.name().serialize(serializer),
                    None => serializer.collect_str(number),
                }
            }
            Value::Map(entries) => {
                let values = match field.kind() {
                    Kind::Message(entry) => entry.map_entry_value_field(),
                    _ => field.clone(),
                };
                let sorted: BTreeMap<_, _> = entries.iter().collect();
                let entries =
                    sorted.into_iter().map(|(k, v)| (key_text(k), FieldAsJson(&values, v)));
                serializer.collect_map(entries)
            }
        }
    }
}

fn serialize_embedded_json<S: Serializer>(json: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    match serde_json::from_slice::<&RawValue>(json) {
        Ok(json) => json.serialize(serializer),
        Err(_) if json.is_empty() => serializer.serialize_none(),
        Err(_) => String::from_utf8_lossy(json).serialize(serializer),
    }
}

fn key_text(key: &MapKey) -> String {
    match key {
        MapKey::String(text) => text.clone(),
        MapKey::Bool(value) => value.to_string(),
        MapKey::I32(n) => n.to_string(),
        MapKey::I64(n) => n.to_string(),
        MapKey::U32(n) => n.to_string(),
        MapKey::U64(n) => n.to_string(),
    }
}
