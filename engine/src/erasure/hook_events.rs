//! Finds the stored hook events that concern a person. The search reads every event, so it blocks
//! and must not run in the state machine.

use super::matcher::{MatchStrength, PersonMatcher, SearchableContent};
use crate::catalog::hook_data::{HookData, erasure_cutoff};
use sojourn_journey::feature::NEWEST_LEVEL;
use sojourn_proto::stored::{Erasure, HookDataChange, KeptEvent};
use std::collections::BTreeMap;

/// A waiting or dropped event, with its content prepared for searching.
pub struct SearchableEvent<'a> {
    /// The name of the hook that received the event.
    pub hook: &'a str,
    /// True for an event in the hook's waiting list, and false for one in its dropped list.
    pub is_waiting: bool,
    pub event: KeptEvent,
    content: SearchableContent,
    /// The keys of the customers who are linked to the event's records.
    recipients: Vec<SearchableContent>,
}

impl SearchableEvent<'_> {
    /// How certainly the event is about `person`, if at all. If it is routed to another customer, a
    /// mention of the person is only a possible match.
    pub fn match_strength(&self, person: &PersonMatcher) -> Option<MatchStrength> {
        let found = person.find_in(&self.content);
        let mut recipients = self.recipients.iter().filter_map(|key| person.find_in(key));
        match self.recipients.len() {
            0 => found,
            1 if recipients.any(MatchStrength::is_certain) => Some(MatchStrength::Identifier),
            _ => found.map(|_| MatchStrength::Possible),
        }
    }
}

fn content_of(workspace: &str, event: &KeptEvent) -> SearchableContent {
    let mut content = SearchableContent::extract(workspace, &event.reason);
    if let Some(signal) = &event.signal {
        content.add(&signal.id);
        content.add(&String::from_utf8_lossy(&signal.data));
        content.add(&String::from_utf8_lossy(&signal.attributes));
    }
    if let Some(request) = &event.request {
        content.add(&String::from_utf8_lossy(&request.body));
        for text in request.headers.values().chain([&request.path, &request.query]) {
            content.add(text);
        }
    }
    content
}

/// The events of a workspace, hook by hook.
pub fn searchable_events<'a>(
    hooks: &'a HookData,
    workspace: &'a str,
) -> impl Iterator<Item = SearchableEvent<'a>> {
    hooks.all().filter(move |(own, ..)| *own == workspace).flat_map(move |(_, hook, data)| {
        let waiting = data.waiting.entries_after(0).map(|event| (true, event));
        let dropped = data.dropped.entries_after(0).map(|event| (false, event));
        waiting.chain(dropped).map(move |(is_waiting, event)| {
            let keys = data
                .route(&event)
                .into_iter()
                .filter_map(|link| link.customer)
                .map(|key| serde_json::json!({ key.name: key.value }).to_string());
            SearchableEvent {
                hook,
                is_waiting,
                content: content_of(workspace, &event),
                recipients: keys.map(|key| SearchableContent::extract(workspace, &key)).collect(),
                event,
            }
        })
    })
}

/// Returns the changes that delete the events that are certainly about erased people and, by
/// erasure ID, the number of uncertain matches that are kept.
pub fn plan_erasure(
    hooks: &HookData,
    erasures: &[Erasure],
) -> (Vec<HookDataChange>, BTreeMap<String, u32>) {
    let mut workspaces: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for erasure in erasures {
        workspaces
            .entry(&erasure.workspace)
            .or_default()
            .push((erasure, PersonMatcher::from_erasure(erasure)));
    }

    let mut changes = Vec::new();
    let mut doubtful = BTreeMap::new();
    for (workspace, people) in workspaces {
        let mut numbers: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
        for kept in searchable_events(hooks, workspace) {
            let found: Vec<_> = people
                .iter()
                .filter(|(erasure, _)| kept.event.at <= erasure_cutoff(erasure))
                .filter_map(|(erasure, person)| Some((&erasure.id, kept.match_strength(person)?)))
                .collect();
            if found.iter().any(|(_, how)| how.is_certain()) {
                numbers.entry(kept.hook).or_default().push(kept.event.number);
            } else {
                for (id, _) in found {
                    *doubtful.entry(id.clone()).or_default() += 1;
                }
            }
        }

        changes.extend(numbers.into_iter().map(|(hook, remove)| HookDataChange {
            workspace: workspace.to_owned(),
            hook: hook.to_owned(),
            remove,
            ..HookDataChange::default()
        }));
    }
    (changes, doubtful)
}

/// Applies erasures to the hooks of a catalog that is being restored, and deletes the events that
/// match them.
pub fn erase_offline(hooks: &mut HookData, erasures: &[Erasure]) {
    hooks.erase(&Vec::from_iter(erasures), NEWEST_LEVEL);
    let (changes, _) = plan_erasure(hooks, erasures);
    for change in changes {
        hooks.remove_waiting_events(change);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::hook_data::tests::{erasure_of_ann, store_with_events_of_ann_and_bob};

    #[test]
    fn a_restore_deletes_the_events_that_the_original_cluster_deleted() {
        let erasure = erasure_of_ann();
        let mut original = store_with_events_of_ann_and_bob().data;
        let mut restored = original.clone();

        original.erase(&[&erasure], 9);
        erase_offline(&mut restored, &[erasure]);
        assert_eq!(restored.to_stored(), original.to_stored());
    }
}
