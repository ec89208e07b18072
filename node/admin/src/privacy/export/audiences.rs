//! The fields of an export that hold a customer's audience memberships and measures, as their
//! record stores them.

use serde_json::{Value as Json, json};
use sojourn_journey::customers::audience::{Audiences, Memberships};
use std::collections::BTreeMap;

/// The audiences that the customer is in, has just left or is due to join.
pub(super) fn memberships_to_json(index: &Audiences, stored: &Memberships) -> Json {
    let entries = index.all().iter().filter_map(|saved| {
        let entry = stored.get(saved.audience.key())?;
        Some(json!({
            "audience": saved.audience.name,
            "member": entry.member,
            "since": entry.since.to_string(),
            "changes_at": entry.next.map(|next| next.to_string()),
        }))
    });
    entries.collect()
}

/// What the record keeps for each `happened`, `count` and `sum` in an audience's condition.
pub(super) fn measures_to_json(index: &Audiences, stored: &Memberships) -> Json {
    let mut measures = BTreeMap::new();
    for measure in index.all().iter().flat_map(|s| s.audience.measures()) {
        let slots: Vec<Json> = measure
            .slots(stored)
            .into_iter()
            .map(|(at, amount)| json!({ "at": at.to_string(), "amount": amount }))
            .collect();
        if !slots.is_empty() {
            measures.insert(measure.text.clone(), slots);
        }
    }
    json!(measures)
}
