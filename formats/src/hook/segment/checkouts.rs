//! Follows the checkouts of Segment's e-commerce events, as a hook document's `follow` would.

use super::{Object, optional_text};
use crate::hook::{Follow, RELEASE_SUFFIX, Record};
use crate::meanings::segment_meaning;
use sojourn_proto::stored::FollowEffect;

const RECORD: &str = "checkout";
/// The specification gives *Checkout Started* only the first, and *Order Completed* both.
const ID_PROPERTIES: [&str; 2] = ["order_id", "checkout_id"];

/// What a `track` call does to its checkout. `prefix` starts the write key's signal types.
pub(super) fn follows(prefix: &str, signal_type: &str, properties: &Object) -> Vec<Follow> {
    let (effect, max_records) = match signal_type.strip_prefix(prefix).and_then(segment_meaning) {
        Some("checkout.updated") => (FollowEffect::Take, 1),
        Some("order.placed") => (FollowEffect::Close, ID_PROPERTIES.len()),
        _ => return Vec::new(),
    };

    let ids = ID_PROPERTIES.iter().filter_map(|name| optional_text(properties, name).ok()?);
    let records = ids.take(max_records).filter_map(|id| Record::new(RECORD, id));
    let release_as = format!("{prefix}{RECORD}{RELEASE_SUFFIX}");
    records.map(|record| Follow { record, effect, release_as: release_as.clone() }).collect()
}
