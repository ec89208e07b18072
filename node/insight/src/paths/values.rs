//! Derives the values of a path's variables from their changes.

use sojourn_proto::v1;
use std::collections::HashMap;

/// Gives each execution the changes of its customer's variables, up to the execution's end.
pub(super) fn attach_to_executions(shards: &mut [v1::ShardTraces]) {
    let mut by_customer: HashMap<u64, Vec<v1::VariableChange>> = HashMap::new();
    for record in shards.iter_mut().flat_map(|shard| std::mem::take(&mut shard.signals)) {
        let changes = by_customer.entry(record.hash).or_default();
        changes.extend(record.changes);
        changes.sort_by_key(|change| change.time);
    }
    for trace in shards.iter_mut().flat_map(|shard| &mut shard.customers) {
        let end = trace.ended_at.take().unwrap_or(i64::MAX);
        if let Some(changes) = by_customer.get(&trace.hash) {
            let until_end = changes.iter().take_while(|change| change.time <= end);
            // A rank counts signals, so it says nothing about stages.
            let unranked = until_end.map(|change| v1::VariableChange { rank: 0, ..change.clone() });
            trace.changes = unranked.collect();
        }
    }
}

/// Replaces the changes of each trace with the newest values.
pub(super) fn resolve_newest_values(shards: &mut [v1::ShardTraces], variables: usize) {
    attach_to_executions(shards);
    for trace in shards.iter_mut().flat_map(|shard| &mut shard.customers) {
        trace.values.resize(variables, String::new());
        for change in std::mem::take(&mut trace.changes) {
            if let Some(value) = trace.values.get_mut(change.variable as usize) {
                *value = change.value;
            }
        }
    }
}
