//! Counts the list items of a request before it is decoded.
//!
//! An empty item takes two bytes on the wire and up to hundreds in memory, so a limit on bytes
//! alone does not protect a node. The count follows the schemas, which covers every request of
//! `sojourn.v1`, including future ones.

use crate::BARE_DESCRIPTORS;
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};
use prost::{Message as _, Name};
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, FileDescriptorSet};
use std::collections::HashMap;
use std::sync::LazyLock;

/// The maximum number of signals in one batch.
pub const MAX_BATCH_SIGNALS: usize = 1_000;
/// The maximum number of items in all lists and maps of one request together.
pub const MAX_REQUEST_ITEMS: usize = 100_000;

const PUBLIC_PACKAGE: &str = "sojourn.v1";
/// The full names of the public requests, sorted. They are kept apart from [`SCHEMAS`] so that a
/// client, which decodes only responses, never has to load the descriptors.
const REQUESTS: &[&str] = &include!(concat!(env!("OUT_DIR"), "/requests.rs"));
/// prost refuses messages that nest deeper than this.
const MAX_DEPTH: usize = 100;

/// A list that is too long.
pub(crate) struct ListTooLong {
    /// The path of the field, such as `filter.stages`.
    pub field: String,
    pub description: String,
}

/// Checks the encoded form of a public request. Other messages pass, and so do malformed ones:
/// decoding reports those.
pub(crate) fn check<M: Name>(mut encoded: &[u8]) -> Result<(), ListTooLong> {
    // Every item takes at least one byte.
    if M::PACKAGE != PUBLIC_PACKAGE || encoded.len() <= MAX_BATCH_SIGNALS {
        return Ok(());
    }
    let name = format!(".{}", M::full_name());
    // The stream carries each signal as bytes, which are decoded separately.
    if name != ".sojourn.v1.Signal" && REQUESTS.binary_search(&name.as_str()).is_err() {
        return Ok(());
    }
    let Some(fields) = SCHEMAS.messages.get(&name) else {
        return Ok(());
    };
    match count_items(fields, &mut encoded, 0, 0, &mut 0) {
        Err(CountError::TooMany(too_many)) => Err(too_many),
        Ok(()) | Err(CountError::Malformed) => Ok(()),
    }
}

enum CountError {
    TooMany(ListTooLong),
    Malformed,
}

impl From<prost::DecodeError> for CountError {
    fn from(_: prost::DecodeError) -> CountError {
        CountError::Malformed
    }
}

/// Reads fields until only `end` bytes are left. As in prost, a field may run past the end of its
/// message, so that no item is decoded without having been counted.
fn count_items(
    fields: &[Field],
    rest: &mut &[u8],
    end: usize,
    depth: usize,
    total: &mut usize,
) -> Result<(), CountError> {
    let mut signals = 0;
    while rest.len() > end {
        let (number, wire_type) = decode_key(rest)?;
        let field = fields.iter().find(|field| field.number == number);
        let Some(field) = field else {
            skip_field(wire_type, number, rest, DecodeContext::default())?;
            continue;
        };

        let mut items = usize::from(field.is_list);
        if wire_type == WireType::LengthDelimited {
            let length =
                usize::try_from(decode_varint(rest)?).map_err(|_| CountError::Malformed)?;
            let (content, after) = rest.split_at_checked(length).ok_or(CountError::Malformed)?;
            match &field.content {
                FieldContent::Message(name) => {
                    let inner = SCHEMAS
                        .messages
                        .get(name)
                        .filter(|_| depth <= MAX_DEPTH)
                        .ok_or(CountError::Malformed)?;
                    count_items(inner, rest, after.len(), depth + 1, total)
                        .map_err(|stop| prefix_field_path(&field.name, stop))?;
                }
                FieldContent::Number => {
                    // A packed list. The last byte of each varint has no continuation bit.
                    items = content.iter().filter(|byte| **byte < 0x80).count();
                    *rest = after;
                }
                FieldContent::Bytes => *rest = after,
            }
        } else {
            skip_field(wire_type, number, rest, DecodeContext::default())?;
        }

        *total += items;
        signals += usize::from(field.is_batch);
        let description = if signals > MAX_BATCH_SIGNALS {
            format!(
                "too many signals: expected at most {MAX_BATCH_SIGNALS}; send several batches, or use the stream"
            )
        } else if *total > MAX_REQUEST_ITEMS {
            format!(
                "too many items: expected at most {MAX_REQUEST_ITEMS} in all lists of a request"
            )
        } else {
            continue;
        };
        let field = field.name.clone();
        return Err(CountError::TooMany(ListTooLong { field, description }));
    }
    Ok(())
}

fn prefix_field_path(parent: &str, mut stop: CountError) -> CountError {
    if let CountError::TooMany(too_many) = &mut stop {
        too_many.field = format!("{parent}.{}", too_many.field);
    }
    stop
}

struct Field {
    number: u32,
    name: String,
    is_list: bool,
    /// Whether this is the list of signals in a batch, which has a limit of its own.
    is_batch: bool,
    content: FieldContent,
}

enum FieldContent {
    Message(String),
    Bytes,
    Number,
}

/// The public messages, by their full names with a leading dot.
#[derive(Default)]
struct Schemas {
    messages: HashMap<String, Vec<Field>>,
}

static SCHEMAS: LazyLock<Schemas> = LazyLock::new(|| {
    let mut schemas = Schemas::default();
    // The build script encoded these descriptors, so they decode.
    let files = FileDescriptorSet::decode(BARE_DESCRIPTORS).unwrap_or_default().file;
    for file in files.iter().filter(|file| file.package() == PUBLIC_PACKAGE) {
        schemas.add(&format!(".{PUBLIC_PACKAGE}"), &file.message_type);
    }
    schemas
});

impl Schemas {
    fn add(&mut self, scope: &str, messages: &[DescriptorProto]) {
        for message in messages {
            let name = format!("{scope}.{}", message.name());
            self.add(&name, &message.nested_type);
            let fields = message.field.iter().map(|field| Field {
                number: field.number().unsigned_abs(),
                name: field.name().to_owned(),
                is_list: field.label() == Label::Repeated,
                is_batch: (message.name(), field.name()) == ("SendBatchRequest", "signals"),
                content: match field.r#type() {
                    Type::Message => FieldContent::Message(field.type_name().to_owned()),
                    Type::String | Type::Bytes => FieldContent::Bytes,
                    _ => FieldContent::Number,
                },
            });
            self.messages.insert(name, fields.collect());
        }
    }
}
