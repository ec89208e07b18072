//! Removes erased customers from the data of hooks.
//!
//! A dropped event has no known customer, so an erasure deletes all of the workspace's dropped
//! events. Waiting events are usually delivered moments later, so they are deleted only if they
//! would be routed to the erased customer, or if [`crate::erasure::hook_events`] finds the customer
//! in their content. The remaining waiting events are marked as disposable: if they time out, they
//! are deleted rather than kept for replay.

use super::{HookData, HookState};
use crate::catalog::address::hashed_address;
use crate::record_id::RecordId;
use sojourn_proto::stored::{Erasure, HookDataChange, KeptEvent};
use std::collections::BTreeSet;

/// Erasures that were committed below this feature level also deleted the waiting events that
/// [`matches_at_level_9`] finds, and must do the same when they are replayed.
const SEARCH_OUTSIDE_LOG_LEVEL: u32 = 10;

/// The latest time of the data that an erasure deletes. Anything newer was received after the
/// erasure, when the person returned.
pub fn erasure_cutoff(erasure: &Erasure) -> i64 {
    match (erasure.inactive_before, erasure.removed_at) {
        // An erasure for inactivity covers only data up to its cutoff, since its customers have
        // sent nothing later. These erasures run daily, and would otherwise keep deleting other
        // people's recent events.
        (Some(cutoff), _) => cutoff,
        (None, 0) => i64::MAX,
        (None, at) => at,
    }
}

/// Whether an event matches an erasure under the rule of release 0.3.0. Old log entries replay
/// with it, so it cannot change.
fn matches_at_level_9(event: &KeptEvent, workspace: &str, hashes: &BTreeSet<&String>) -> bool {
    event.signal.iter().flat_map(|s| [&s.data, &s.attributes]).any(|json| {
        let text = String::from_utf8_lossy(json);
        text.split(|c: char| !c.is_alphanumeric() && !"@._+-".contains(c))
            .map(|word| word.trim_end_matches('.'))
            .filter(|word| word.contains('@') || word.starts_with('+'))
            .any(|address| hashes.contains(&hashed_address(workspace, &address.to_lowercase())))
    })
}

impl HookState {
    fn erase(&mut self, workspace: &str, erasures: &[&Erasure], level: u32) {
        let Some(until) = erasures.iter().map(|e| erasure_cutoff(e)).max() else {
            return;
        };

        let mut everyone_until = i64::MIN;
        for erasure in erasures {
            if erasure.pseudonym.is_empty() {
                everyone_until = everyone_until.max(erasure_cutoff(erasure));
            }
            for id in erasure.records.iter().filter_map(|id| RecordId::parse(id)) {
                self.records.erase(workspace, id, erasure_cutoff(erasure));
                self.followed.erase(workspace, id, erasure_cutoff(erasure));
            }
        }
        while (self.records.oldest_time()).is_some_and(|time| time <= everyone_until) {
            self.forget_oldest_record(workspace);
        }
        while (self.followed.oldest_time()).is_some_and(|time| time <= everyone_until) {
            self.followed.remove_oldest(workspace);
        }

        let dropped = self.dropped.clone();
        for event in dropped.entries_after(0).filter(|event| event.at <= until) {
            self.dropped.remove(event.number);
        }

        let hashes: BTreeSet<&String> = erasures.iter().flat_map(|e| &e.addresses).collect();
        let waiting = self.waiting.clone();
        for mut event in waiting.entries_after(0).filter(|event| event.at <= until) {
            let route = self.route(&event);
            let is_theirs = if route.is_empty() {
                level < SEARCH_OUTSIDE_LOG_LEVEL && matches_at_level_9(&event, workspace, &hashes)
            } else {
                route.iter().all(|link| link.customer.is_none())
            };
            if is_theirs || event.at <= everyone_until {
                self.waiting.remove(event.number);
            } else if !event.is_disposable {
                self.waiting.remove(event.number);
                event.is_disposable = true;
                self.add_waiting_event(&event);
            }
        }
    }
}

impl HookData {
    /// Applies erasures that were committed at a feature level. Repeating one is safe.
    pub fn erase(&mut self, erasures: &[&Erasure], level: u32) {
        for ((workspace, _), data) in &mut self.0 {
            let own = erasures.iter().filter(|e| e.workspace == *workspace);
            data.erase(workspace, &own.copied().collect::<Vec<_>>(), level);
        }
    }

    /// Deletes the waiting events that `change` removes, in a catalog that is being restored.
    pub(crate) fn remove_waiting_events(&mut self, change: HookDataChange) {
        if let Some(data) = self.0.get_mut(&(change.workspace, change.hook)) {
            for number in change.remove {
                data.waiting.remove(number);
            }
        }
    }
}
