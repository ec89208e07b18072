//! Describes a signal as a catalogue entry.

use crate::limits;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::compiled::FactPath;
use sojourn_journey::language::seen::MAX_FIELD_DEPTH;
use sojourn_proto::{stored, v1};
use std::collections::{BTreeMap, VecDeque};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The kind of a field that has only ever been null.
pub(super) const NULL_KIND: &str = "null";

type Object = BTreeMap<String, Value>;

/// A hash of a signal's names and kinds of values. It runs for every signal, so it does not
/// allocate.
pub(super) fn shape_hash(space: &str, signal: &Signal) -> u64 {
    let names = signal.identifiers.iter().map(|i| i.name.as_str());
    let hash = [space, &signal.kind, &signal.source]
        .into_iter()
        .chain(names)
        .fold(u64::from(signal.edit_lists), |hash, name| xxh3_64_with_seed(name.as_bytes(), hash));
    let hash = hash_object_shape(&signal.data, MAX_FIELD_DEPTH, hash);
    hash_object_shape(&signal.attributes, MAX_FIELD_DEPTH, hash)
}

fn hash_object_shape(object: &Object, depth: usize, mut hash: u64) -> u64 {
    for (name, value) in object {
        hash = xxh3_64_with_seed(name.as_bytes(), hash);
        hash = xxh3_64_with_seed(kind_name(value).as_bytes(), hash);
        if let Value::Map(inner) = value
            && depth >= 2
        {
            hash = hash_object_shape(inner, depth - 1, hash);
        }
    }
    xxh3_64_with_seed(b"}", hash)
}

pub(super) fn to_seen_type(signal: &Signal, sent: &v1::Signal, now: i64) -> stored::SeenType {
    let (data, all_data) = fields(&signal.data, now);
    let (attributes, all_attributes) = fields(&convert_list_edits_to_lists(signal), now);
    let identifiers = signal.identifiers.iter().map(|i| v1::SignalField {
        path: i.name.clone(),
        kind: "text".to_owned(),
        example: shorten(&i.value),
        last_seen: now,
    });
    let key = signal.identifiers.first();
    let example = match sent.data.len() {
        0 => "{}".to_owned(),
        length if length > limits::MAX_CATALOGUE_EXAMPLE_BYTES => String::new(),
        _ => String::from_utf8_lossy(&sent.data).into_owned(),
    };

    stored::SeenType {
        seen: Some(v1::SignalType {
            r#type: signal.kind.clone(),
            last_seen: Some(now),
            source: signal.source.clone(),
            customer_key: key.map(|key| key.name.clone()).unwrap_or_default(),
            data,
            identifiers: identifiers.collect(),
            attributes,
            example,
            ..v1::SignalType::default()
        }),
        overflowed_at: if all_data && all_attributes { 0 } else { now },
    }
}

/// A signal's attributes as conditions will see them, where a list edit has become a list.
fn convert_list_edits_to_lists(signal: &Signal) -> Object {
    let attributes = signal.attributes.iter();
    attributes.map(|(name, value)| (name.clone(), signal.initial_attribute_value(value))).collect()
}

/// The fields of an object, outer ones first, and whether these are all of them.
fn fields(object: &Object, now: i64) -> (Vec<v1::SignalField>, bool) {
    let mut fields = Vec::new();
    let mut complete = true;
    let mut objects = VecDeque::from([(FactPath(Vec::new()), object)]);

    while let Some((parent, object)) = objects.pop_front() {
        for (name, value) in object {
            if fields.len() == limits::MAX_CATALOGUE_FIELDS_PER_TYPE {
                return (fields, false);
            }
            let mut path = parent.clone();
            path.0.push(name.clone());
            let text = path.to_string();
            if text.len() > limits::MAX_CATALOGUE_PATH_BYTES {
                complete = false;
                continue;
            }

            fields.push(v1::SignalField {
                path: text,
                kind: kind_name(value).to_owned(),
                example: format_example(value),
                last_seen: now,
            });
            if let Value::Map(inner) = value
                && path.0.len() < MAX_FIELD_DEPTH
            {
                objects.push_back((path, inner));
            }
        }
    }
    (fields, complete)
}

fn kind_name(value: &Value) -> &'static str {
    match value {
        Value::Null => NULL_KIND,
        Value::Bool(_) => "boolean",
        Value::Int(_) | Value::Double(_) => "number",
        Value::List(_) => "list",
        Value::Map(_) => "object",
        Value::String(_) | Value::Bytes(_) | Value::Timestamp(_) | Value::Duration(_) => "text",
    }
}

fn format_example(value: &Value) -> String {
    match value {
        Value::Map(_) => String::new(),
        Value::String(text) => shorten(text),
        other => shorten(&other.to_text()),
    }
}

fn shorten(text: &str) -> String {
    let mut end = limits::MAX_CATALOGUE_VALUE_BYTES;
    if text.len() <= end {
        return text.to_owned();
    }
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    format!("{}…", &text[..end])
}
