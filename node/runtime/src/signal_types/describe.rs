//! Describes a signal as a catalogue entry.

use crate::{errors, limits};
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::value::Value;
use sojourn_journey::language::compiled::FactPath;
use sojourn_journey::language::seen::{
    ANY_ITEM, MAX_FIELD_DEPTH, MAX_ITEM_FIELD_DEPTH, child_path,
};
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
    let hash = hash_object_shape(&signal.data, MAX_ITEM_FIELD_DEPTH, hash);
    hash_object_shape(&signal.attributes, MAX_FIELD_DEPTH, hash)
}

fn hash_object_shape(object: &Object, depth: usize, mut hash: u64) -> u64 {
    for (name, value) in object {
        hash = xxh3_64_with_seed(name.as_bytes(), hash);
        hash = hash_value_shape(value, depth - 1, hash);
    }
    xxh3_64_with_seed(b"}", hash)
}

/// `depth` is the number of levels of names that remain below the value.
fn hash_value_shape(value: &Value, depth: usize, hash: u64) -> u64 {
    let mut hash = xxh3_64_with_seed(kind_name(value).as_bytes(), hash);
    match value {
        Value::Map(inner) if depth > 0 => hash_object_shape(inner, depth, hash),
        Value::List(items) if depth > 0 => {
            // Items that look like the one before add nothing, so the length does not matter.
            let mut previous = None;
            for item in items.iter().filter(|item| can_have_fields(item)) {
                let shape = hash_value_shape(item, depth, 0);
                if previous.replace(shape) != Some(shape) {
                    hash = xxh3_64_with_seed(&shape.to_le_bytes(), hash);
                }
            }
            hash
        }
        _ => hash,
    }
}

fn can_have_fields(value: &Value) -> bool {
    matches!(value, Value::Map(_) | Value::List(_))
}

pub(super) fn to_seen_type(signal: &Signal, sent: &v1::Signal, now: i64) -> stored::SeenType {
    let (data, all_data) = fields(&signal.data, now);
    let (item_fields, all_items) = item_fields(&signal.data, now);
    let (attributes, all_attributes) = fields(&convert_list_edits_to_lists(signal), now);
    let identifiers = signal.identifiers.iter().map(|i| v1::SignalField {
        path: i.name.clone(),
        kind: "text".to_owned(),
        example: shorten(&i.value),
        last_seen: now,
    });
    let key = signal.identifiers.first();
    let is_too_large = sent.data.len() > limits::MAX_CATALOGUE_EXAMPLE_BYTES;
    let example = match sent.data.len() {
        0 => "{}".to_owned(),
        _ if is_too_large => shortened_example(&signal.data),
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
            item_fields,
            example_shortened: is_too_large && !example.is_empty(),
            example,
            only_imported: is_imported(sent),
            ..v1::SignalType::default()
        }),
        overflowed_at: if all_data && all_items && all_attributes { 0 } else { now },
    }
}

pub(super) fn is_imported(sent: &v1::Signal) -> bool {
    sent.history() != v1::History::Unspecified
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

            fields.push(describe_field(text, value, now));
            if let Value::Map(inner) = value
                && path.0.len() < MAX_FIELD_DEPTH
            {
                objects.push_back((path, inner));
            }
        }
    }
    (fields, complete)
}

/// The fields inside the lists of an object, outer ones first, and whether these are all of them.
/// Each field's example is from the first item that has a value for it.
fn item_fields(object: &Object, now: i64) -> (Vec<v1::SignalField>, bool) {
    struct Place<'v> {
        path: String,
        value: &'v Value,
        /// The number of names in the path.
        depth: usize,
        is_in_list: bool,
    }

    let mut found: BTreeMap<String, &Value> = BTreeMap::new();
    let mut complete = true;
    let outer = object.iter().filter(|(_, value)| can_have_fields(value));
    let mut places = VecDeque::from_iter(outer.map(|(name, value)| Place {
        path: child_path("", name),
        value,
        depth: 1,
        is_in_list: false,
    }));

    while let Some(Place { path, value, depth, is_in_list }) = places.pop_front() {
        if path.len() > limits::MAX_CATALOGUE_PATH_BYTES {
            complete &= !is_in_list;
            continue;
        }

        if is_in_list && !path.ends_with(ANY_ITEM) {
            let has_room = found.len() < limits::MAX_CATALOGUE_FIELDS_PER_TYPE;
            match found.get_mut(&path) {
                Some(known) if matches!(known, Value::Null) => *known = value,
                Some(_) => {}
                None if has_room => {
                    found.insert(path.clone(), value);
                }
                None => {
                    complete = false;
                    break;
                }
            }
        }

        match value {
            _ if depth == MAX_ITEM_FIELD_DEPTH => {}
            Value::Map(inner) => places.extend(inner.iter().map(|(name, value)| Place {
                path: child_path(&path, name),
                value,
                depth: depth + 1,
                is_in_list,
            })),
            Value::List(items) => {
                let items = items.iter().filter(|item| can_have_fields(item));
                places.extend(items.map(|value| Place {
                    path: format!("{path}{ANY_ITEM}"),
                    value,
                    depth,
                    is_in_list: true,
                }));
            }
            _ => {}
        }
    }

    let fields = found.into_iter().map(|(path, value)| describe_field(path, value, now));
    (fields.collect(), complete)
}

fn describe_field(path: String, value: &Value, now: i64) -> v1::SignalField {
    v1::SignalField {
        path,
        kind: kind_name(value).to_owned(),
        example: format_example(value),
        last_seen: now,
    }
}

/// A large signal's data with its lists and texts cut off, or nothing if that is still too large.
fn shortened_example(data: &Object) -> String {
    let json = shorten_object(data).to_json();
    if json.len() > limits::MAX_CATALOGUE_EXAMPLE_BYTES { String::new() } else { json }
}

fn shorten_object(object: &Object) -> Value {
    Value::Map(object.iter().map(|(name, value)| (name.clone(), shorten_value(value))).collect())
}

fn shorten_value(value: &Value) -> Value {
    match value {
        Value::Map(object) => shorten_object(object),
        Value::List(items) => {
            let kept = items.iter().take(limits::MAX_SHORTENED_EXAMPLE_ITEMS);
            Value::List(kept.map(shorten_value).collect())
        }
        Value::String(text) => {
            Value::String(errors::shorten(text, limits::MAX_SHORTENED_EXAMPLE_TEXT_BYTES))
        }
        other => other.clone(),
    }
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
    errors::shorten(text, limits::MAX_CATALOGUE_VALUE_BYTES)
}
