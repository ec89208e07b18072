//! The parts of the audit trail that follow from the schemas: the text that a row's hash covers,
//! and which fields differ between two messages.

use crate::BARE_DESCRIPTORS;
use crate::v1::AuditRow;
use prost::encoding::{DecodeContext, decode_key, skip_field};
use prost::{Message, Name};
use prost_types::FileDescriptorSet;
use std::collections::{BTreeMap, HashMap};
use std::sync::LazyLock;

/// The text whose SHA-256 is a row's hash: each stored field as a netstring. `docs/admin/audit.md`
/// specifies it, so it must never change.
pub fn hashed_text(row: &AuditRow) -> String {
    let shard = row.shard.map(|shard| shard.to_string());
    let values = [
        &row.at.to_string(),
        &shard.unwrap_or_default(),
        &row.number.to_string(),
        &row.principal.to_string(),
        &row.via,
        &row.credential,
        &row.address,
        &row.workspace,
        &row.operation,
        &row.object_type,
        &row.object,
        &row.customer,
        &row.outcome,
        &netstrings(&row.fields),
        &row.detail,
        &row.count.to_string(),
        &row.expires.to_string(),
        &row.previous,
    ];
    netstrings(values)
}

fn netstrings<'a>(values: impl IntoIterator<Item = &'a String>) -> String {
    values.into_iter().map(|v| format!("{}:{v},", v.len())).collect()
}

/// The number and name of each field, by the full name of its message.
static FIELDS: LazyLock<HashMap<String, Vec<(u32, String)>>> = LazyLock::new(|| {
    let mut messages = HashMap::new();
    for file in FileDescriptorSet::decode(BARE_DESCRIPTORS).unwrap_or_default().file {
        for message in &file.message_type {
            let fields =
                message.field.iter().map(|f| (f.number().unsigned_abs(), f.name().to_owned()));
            let name = format!("{}.{}", file.package(), message.name());
            messages.insert(name, fields.collect());
        }
    }
    messages
});

/// The names of the top-level fields that differ between two messages.
pub fn changed_fields<M: Name>(old: &M, new: &M) -> Vec<String> {
    let old = encoded_fields(old);
    let new = encoded_fields(new);
    FIELDS
        .get(&M::full_name())
        .into_iter()
        .flatten()
        .filter(|(number, _)| old.get(number) != new.get(number))
        .map(|(_, name)| name.clone())
        .collect()
}

fn encoded_fields(message: &impl Message) -> BTreeMap<u32, Vec<u8>> {
    let encoded = message.encode_to_vec();
    let mut rest = encoded.as_slice();
    let mut fields = BTreeMap::<u32, Vec<u8>>::new();
    while let Ok((number, wire_type)) = decode_key(&mut rest) {
        let start = rest;
        if skip_field(wire_type, number, &mut rest, DecodeContext::default()).is_err() {
            break;
        }
        let value = &start[..start.len() - rest.len()];
        fields.entry(number).or_default().extend_from_slice(value);
    }
    fields
}
