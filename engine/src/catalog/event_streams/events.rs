//! Which types of event a stream subscribes to, and the events that the catalog itself produces:
//! changes to the suppression list.

use bytes::Bytes;
use serde_json::json;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::StreamedSuppression;
use sojourn_proto::v1;
use xxhash_rust::xxh3::xxh3_128;

pub(crate) const SUPPRESSION_ADDED: &str = "suppression.added";
pub(crate) const SUPPRESSION_REMOVED: &str = "suppression.removed";

pub(crate) fn subscribes_to_type(stream: &v1::EventStream, kind: &str) -> bool {
    stream.types.iter().any(|named| named == kind)
}

/// Whether a stream names a type with this prefix.
pub(crate) fn subscribes_to_type_prefix(stream: &v1::EventStream, prefix: &str) -> bool {
    stream.types.iter().any(|kind| kind.starts_with(prefix))
}

/// Whether a stream asks for additions to the suppression list, or for removals.
pub(crate) fn wants_suppression(stream: &v1::EventStream, removed: bool) -> bool {
    subscribes_to_type(stream, if removed { SUPPRESSION_REMOVED } else { SUPPRESSION_ADDED })
}

pub(crate) fn id_of(identity: &str) -> String {
    format!("evt_{:032x}", xxh3_128(identity.as_bytes()))
}

pub(crate) fn none_if_empty(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}

/// The event for a change to the suppression list, unless its address has been erased.
pub(crate) fn encode_suppression_event(change: &StreamedSuppression) -> Option<Bytes> {
    let entry = change.entry.as_ref()?;
    let (kind, occurred) = if change.removed {
        (SUPPRESSION_REMOVED, change.at)
    } else {
        (SUPPRESSION_ADDED, entry.at)
    };
    let reason =
        entry.reason().as_str_name().trim_start_matches("SUPPRESSION_REASON_").to_lowercase();
    let json = json!({
        "id": id_of(&format!("{}/{}/{kind}/{}/{reason}/{}", change.workspace, change.at, entry.address, entry.topic)),
        "type": kind,
        "occurred_at": Time(occurred).to_string(),
        "recorded_at": Time(change.at).to_string(),
        "data": { "address": entry.address, "reason": reason, "topic": none_if_empty(&entry.topic) },
    });
    Some(json.to_string().into())
}
