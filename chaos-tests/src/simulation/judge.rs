//! Runs the checkers in [`crate::invariants::simulation`] that apply to lists.

use super::record::Call;
use crate::invariants::simulation as promises;
use sojourn_cluster::GroupId;
use std::collections::BTreeMap;

/// The final lists of each group.
pub type FinalLists = BTreeMap<GroupId, BTreeMap<u64, Vec<u64>>>;

/// Returns the violations in the clients' responses.
pub fn find_violations(calls: &[Call], finals: &FinalLists) -> Vec<String> {
    let mut broken = Vec::new();
    broken.extend(promises::never_lost::check(calls, finals));
    broken.extend(promises::at_most_once::check(finals));
    broken.extend(promises::unknown_is_not_refused::check(calls, finals));
    broken.extend(promises::linearizable::check(calls, finals));
    broken
}
