//! Determines from a node's status response whether the cluster is healthy.

use sojourn_client::wire;
use std::collections::BTreeSet;

/// The number of voters per shard, given enough nodes.
const VOTERS_PER_SHARD: usize = 3;

/// Describes the shards that have no owner, or whose members differ from the layout.
pub fn layout_mismatches(status: &wire::ClusterStatus) -> Vec<String> {
    let unlike = status.shards.iter().filter(|s| {
        let mut layout = s.layout.clone();
        let mut voters = s.voters.clone();
        layout.sort_unstable();
        voters.sort_unstable();
        s.owner == 0 || layout != voters || !s.learners.is_empty()
    });
    unlike.map(|s| format!("{s:?}")).collect()
}

/// Returns the first reason why the cluster is not healthy with `active` nodes, if there is one.
pub fn unhealthy_reason(status: &wire::ClusterStatus, active: usize) -> Option<String> {
    let change = status
        .change
        .as_ref()
        .filter(|c| matches!(c.state(), wire::ChangeState::Running | wire::ChangeState::Paused));
    if let Some(change) = change {
        return Some(format!("change {change:?} is under way"));
    }

    let state = |n: &wire::NodeStatus| n.info.as_ref().map(wire::NodeInfo::state);
    let there: Vec<_> =
        status.nodes.iter().filter(|n| state(n) == Some(wire::NodeState::Active)).collect();
    if there.len() != active {
        return Some(format!("{} nodes are active, not {active}", there.len()));
    }
    if let Some(node) = there.iter().find(|n| !n.reachable || n.replicas == 0) {
        return Some(format!("not there, or without its part: {node:?}"));
    }

    let voters = active.min(VOTERS_PER_SHARD);
    if status.catalog_voters.len() < voters {
        return Some(format!("only nodes {:?} vote in the catalog", status.catalog_voters));
    }

    status.shards.iter().find_map(|shard| {
        let members: BTreeSet<u64> = shard.voters.iter().copied().collect();
        let layout: BTreeSet<u64> = shard.layout.iter().copied().collect();
        let sound = |voter: &u64| {
            let replica = shard.replicas.iter().find(|r| r.node == *voter);
            replica.is_some_and(|r| r.role != "closed" && r.history_whole && !r.behind)
        };
        let whole = shard.owner != 0
            && members.contains(&shard.owner)
            && members == layout
            && members.len() == voters
            && shard.learners.is_empty()
            && members.iter().all(sound);
        (!whole).then(|| format!("not whole: {shard:?}"))
    })
}
