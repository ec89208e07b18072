//! Finds the fields of a protobuf message that its `--json` output leaves out.
//!
//! The output is written by hand because scripts depend on its names and on how it shows absent
//! values, which differ from protobuf's own JSON. The tests that use this module fail when a new
//! field is neither shown nor listed as omitted.

use prost::{Message, Name};
use prost_reflect::{
    DescriptorPool, DynamicMessage, FieldDescriptor, Kind, MapKey, MessageDescriptor, Value,
};
use std::collections::BTreeSet;

/// The paths to all scalar fields. A recursive message is entered only once.
fn scalar_field_paths(
    message: &MessageDescriptor,
    path: &[FieldDescriptor],
) -> Vec<Vec<FieldDescriptor>> {
    let below = |field: FieldDescriptor| {
        let kind = element_type(&field);
        let path = [path, &[field]].concat();
        match kind {
            Kind::Message(inner) if path.iter().any(|f| *f.parent_message() == inner) => vec![],
            Kind::Message(inner) => scalar_field_paths(&inner, &path),
            _ => vec![path],
        }
    };
    message.fields().flat_map(below).collect()
}

/// The type of a field, of a list's elements or of a map's values.
fn element_type(field: &FieldDescriptor) -> Kind {
    match field.kind() {
        Kind::Message(entry) if field.is_map() => entry.map_entry_value_field().kind(),
        kind => kind,
    }
}

/// Returns one of two distinct sample values of this type.
fn sample_scalar(kind: &Kind, is_second: bool) -> Value {
    let number = 1 + u8::from(is_second);
    match kind {
        Kind::Bool => Value::Bool(is_second),
        Kind::String => Value::String(number.to_string()),
        Kind::Bytes => Value::Bytes(number.to_string().into()),
        Kind::Double => Value::F64(number.into()),
        Kind::Float => Value::F32(number.into()),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Value::I32(number.into()),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Value::I64(number.into()),
        Kind::Uint32 | Kind::Fixed32 => Value::U32(number.into()),
        Kind::Uint64 | Kind::Fixed64 => Value::U64(number.into()),
        Kind::Enum(_) => Value::EnumNumber(number.into()),
        Kind::Message(_) => unreachable!("a message is not a leaf"),
    }
}

/// A message with the leaf at `path`. Strings along the way are set too, because an empty ID can
/// hide a whole message.
fn sample_message(path: &[FieldDescriptor], is_second: bool) -> DynamicMessage {
    let (field, rest) = path.split_first().expect("a path is not empty");
    let mut message = DynamicMessage::new(field.parent_message().clone());
    for other in field.parent_message().fields() {
        if other.kind() == Kind::String && !other.is_list() {
            message.set_field(&other, sample_scalar(&Kind::String, false));
        }
    }
    let value = match rest {
        [] => sample_scalar(&element_type(field), is_second),
        _ => Value::Message(sample_message(rest, is_second)),
    };
    let value = match field.kind() {
        Kind::Message(entry) if field.is_map() => {
            let key = MapKey::default_value(&entry.map_entry_key_field().kind());
            Value::Map([(key, value)].into())
        }
        _ if field.is_list() => Value::List(vec![value]),
        _ => value,
    };
    message.set_field(field, value);
    message
}

/// The fields, as `Message.field`, whose value has no effect on the output. A hidden message counts
/// as one field.
pub(crate) fn omitted_fields<M>(to_json: impl Fn(&M) -> serde_json::Value) -> BTreeSet<String>
where
    M: Message + Name + Default,
{
    let pool = DescriptorPool::decode(sojourn_proto::DESCRIPTORS).expect("valid schemas");
    let root = pool.get_message_by_name(&M::full_name()).expect("a schema");
    let output = |path: &[FieldDescriptor], is_second| {
        let message = sample_message(path, is_second).transcode_to::<M>();
        to_json(&message.expect("the same schema"))
    };
    let (shown, hidden): (Vec<_>, Vec<_>) = scalar_field_paths(&root, &[])
        .into_iter()
        .partition(|path| output(path, false) != output(path, true));
    let outermost = |path: &Vec<FieldDescriptor>| {
        let is_hidden = |end: &usize| !shown.iter().any(|other| other.starts_with(&path[..=*end]));
        let field = &path[(0..path.len()).find(is_hidden)?];
        Some(field.full_name().replace("sojourn.v1.", ""))
    };
    hidden.iter().filter_map(outermost).collect()
}
