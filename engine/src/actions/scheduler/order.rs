//! Keeps a customer's updates to one external record, such as a CRM contact, in order. Each waits
//! until the earlier ones have succeeded or permanently failed.

use crate::catalog::View;
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::language::endpoint::record_key;
use std::collections::HashSet;

/// The pending actions that must wait for an earlier one, as (index in `customer.executions`,
/// action number).
pub(super) fn blocked_actions(view: &View, customer: &CustomerState) -> HashSet<(usize, u64)> {
    let mut pending = Vec::new();
    for (position, execution) in customer.executions.iter().enumerate() {
        let sent = execution.owed.iter().filter(|o| o.action.kind.has_endpoint());
        pending.extend(sent.map(|owed| (position, owed)));
    }
    if pending.len() < 2 {
        return HashSet::new();
    }
    // This sort order agrees with the order within a list of actions, so two actions never wait for
    // each other.
    pending.sort_by_key(|(position, owed)| (owed.decided, *position, owed.number));
    let space = view.workspace(&customer.workspace);
    let mut busy = HashSet::new();
    pending.retain(|(_, owed)| {
        let action = &owed.action;
        let definition = space.and_then(|space| space.definitions.get(&action.to));
        let record = record_key(definition.map(|d| &**d), action);
        record.is_some_and(|record| !busy.insert((action.to.clone(), record)))
    });
    pending.into_iter().map(|(position, owed)| (position, owed.number)).collect()
}
