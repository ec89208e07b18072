//! Erases and verifies the data that belongs to no customer's record: hooks' events and the signal
//! catalogue's field names.

use super::records::InspectedRecords;
use super::service::PrivacyService;
use crate::limits;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::hook_data::erasure_cutoff;
use sojourn_engine::erasure::hook_events::{plan_erasure, searchable_events};
use sojourn_engine::erasure::matcher::{PersonMatcher, SearchableContent};
use sojourn_node_journeys::executions::run_blocking_read;
use sojourn_node_runtime::errors;
use sojourn_proto::stored::{Erasure, HookDataChanges, catalog_change::Change};
use sojourn_proto::v1;
use std::collections::BTreeMap;
use tonic::Status;

/// Adds to an erasure the hashes by which it recognises the person of these records.
pub(super) fn record_search_terms(erasure: &mut Erasure, found: &InspectedRecords) {
    let mut person = PersonMatcher::from_erasure(erasure);
    for record in found.values().filter(|record| record.erased_at < erasure.at) {
        person.extend(&record.terms, &[]);
    }
    erasure.terms = person.terms();
}

/// Deletes the hook events of erased people. Returns how many doubtful events each erasure has
/// left, by its ID.
pub(super) async fn erase_events(
    api: &PrivacyService,
    erasures: Vec<Erasure>,
) -> Result<BTreeMap<String, u32>, Status> {
    let state = api.catalog.state();
    let (changes, doubtful) =
        run_blocking_read(move || Ok(plan_erasure(&state.hook_data, &erasures))).await?;
    if !changes.is_empty() {
        let prepare = |_: &CatalogState| Ok(Some(Change::HookData(HookDataChanges { changes })));
        api.catalog
            .change_without_awaiting_view("sojourn", limits::DEFAULT_REQUEST_DEADLINE, prepare)
            .await
            .map_err(errors::catalog_change_status)?;
    }
    Ok(doubtful)
}

fn is_field_named_after_person(
    person: &PersonMatcher,
    workspace: &str,
    field: &v1::SignalField,
    until: i64,
) -> bool {
    let find = |text: &str| person.find_in(&SearchableContent::extract(workspace, text));
    // A plain word at the top level, such as `admin`, is part of the schema even if it is also
    // someone's key.
    let is_word = |name: &str| name.chars().all(|c| c.is_alphabetic() || c == '_');
    let path = field.path.as_str();
    let (top, nested) = path.split_once(['.', '[']).unwrap_or((path, ""));
    field.last_seen <= until
        && find(path).is_some_and(|how| how.is_certain() || !is_word(top) || find(nested).is_some())
}

/// Drops the fields that are named after erased people from this node's signal catalogue.
pub(super) fn forget_fields(api: &PrivacyService, erasures: &[Erasure]) {
    let mut workspaces = BTreeMap::new();
    for erasure in erasures {
        let (people, until) = workspaces
            .entry(erasure.workspace.as_str())
            .or_insert_with(|| (PersonMatcher::new(&erasure.workspace), 0));
        people.extend(&erasure.terms, &erasure.addresses);
        *until = erasure.removed_at.max(erasure.erased_at).max(*until);
    }
    for (workspace, (people, until)) in workspaces {
        let is_theirs =
            |field: &v1::SignalField| is_field_named_after_person(&people, workspace, field, until);
        api.shards.signal_types.forget_fields(workspace, is_theirs);
    }
}

/// Adds what remains of an erased person to a node's search. Blocks.
pub(super) fn find_remaining_copies(
    state: &CatalogState,
    types: &[v1::SignalType],
    erasure: &Erasure,
    person: &PersonMatcher,
    found: &mut v1::ErasureSearch,
) {
    let workspace = erasure.workspace.as_str();
    let until = erasure_cutoff(erasure);
    let mut counts: BTreeMap<(&str, bool), u64> = BTreeMap::new();
    for kept in searchable_events(&state.hook_data, workspace) {
        if let Some(how) = kept.match_strength(person) {
            *counts.entry((kept.hook, how.is_certain() && kept.event.at <= until)).or_default() +=
                1;
        }
    }

    for ((hook, is_theirs), count) in counts {
        let (total, what) = if is_theirs {
            (&mut found.remains, "with their data")
        } else {
            (&mut found.mentions, "that are newer or may be someone else's")
        };
        *total += count;
        found.notes.push(format!("events of hook {hook} {what}: {count}"));
    }

    for hashed in &erasure.addresses {
        let kept = state.suppression_feed.find_by_address(workspace, hashed);
        for change in kept.iter().filter(|change| change.at <= until) {
            found.remains += 1;
            found.notes.push(format!("a suppression event of stream {}", change.stream));
        }
    }

    // Nodes clear their catalogues in the background, and have done so by the time of the sweep.
    for seen in types.iter().filter(|_| erasure.erased_at > 0) {
        let mut fields = seen.data.iter().chain(&seen.item_fields).chain(&seen.attributes);
        if fields.any(|field| is_field_named_after_person(person, workspace, field, until)) {
            found.remains += 1;
            found.notes.push(format!("a field name of {} in the signal catalogue", seen.r#type));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_journey::data::signal::Identifier;

    #[test]
    fn erasing_a_customer_whose_key_is_a_plain_word_keeps_top_level_field_names() {
        let mut person = PersonMatcher::new("default");
        person.add_identifier(&Identifier::new("user", "admin").unwrap());
        for (path, expected) in [("admin", false), ("admin.level", false), ("seen.admin", true)] {
            let field = v1::SignalField { path: path.to_owned(), ..Default::default() };
            assert_eq!(
                is_field_named_after_person(&person, "default", &field, 0),
                expected,
                "{path}"
            );
        }
    }
}
