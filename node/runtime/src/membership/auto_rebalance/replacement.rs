//! Decides when unreachable nodes are replaced.

use sojourn_cluster::NodeId;
use sojourn_engine::catalog::ClusterState;
use sojourn_engine::catalog::cluster::state_of;
use sojourn_proto::stored::CatalogNode;
use sojourn_proto::v1::NodeState;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

fn voters(cluster: &ClusterState) -> impl Iterator<Item = &Vec<NodeId>> {
    cluster.layout.iter().flat_map(|layout| &layout.shards).map(|shard| &shard.voters)
}

fn holds_replicas(cluster: &ClusterState, node: NodeId) -> bool {
    voters(cluster).any(|voters| voters.contains(&node))
}

/// Returns the node that joined at the address of `old`, usually after `old` lost its disk.
///
/// Nodes can swap addresses when they restart, so one that has replicas counts only if it alone
/// shares the name of `old`.
fn successor<'a>(cluster: &'a ClusterState, old: &CatalogNode) -> Option<&'a CatalogNode> {
    // By default, all nodes on one machine have the same name.
    let namesakes = cluster.members().filter(|n| n.id != old.id && n.name == old.name).count();
    cluster.members().find(|new| {
        let took_name = new.name == old.name && namesakes == 1;
        shares_address(old, new) && (took_name || !holds_replicas(cluster, new.id))
    })
}

/// Whether `new` joined after `old` and has the same peer address.
pub(crate) fn shares_address(old: &CatalogNode, new: &CatalogNode) -> bool {
    new.id > old.id && !old.peer.is_empty() && new.peer == old.peer
}

/// Postpones replacements after a shard has lost its majority, because nodes that left together
/// tend to return together.
///
/// The delay is no longer than the outage, so brief restarts of one node cannot keep a dead one in
/// the cluster.
#[derive(Default)]
pub(super) struct GracePeriod {
    outage_since: Option<Instant>,
    until: Option<Instant>,
}

impl GracePeriod {
    /// Records which nodes are `away` at `now`, and returns whether replacements must wait.
    pub(super) fn applies(
        &mut self,
        cluster: &ClusterState,
        away: &BTreeSet<NodeId>,
        longest: Duration,
        now: Instant,
    ) -> bool {
        let lacks_majority = voters(cluster).any(|voters| {
            voters.iter().filter(|node| away.contains(node)).count() * 2 >= voters.len()
        });
        if lacks_majority {
            self.outage_since.get_or_insert(now);
        } else if let Some(since) = self.outage_since.take() {
            self.until = self.until.max(Some(now + longest.min(now - since)));
        }
        lacks_majority || self.until.is_some_and(|until| now < until)
    }
}

/// Returns the nodes to remove and the reason for each. They go in one change, because a plan
/// without one of them could give replicas to another.
///
/// `away` has the unreachable nodes that may be replaced, and whether each has used up its time.
pub(super) fn nodes_to_remove(
    cluster: &ClusterState,
    reachable: &BTreeSet<NodeId>,
    away: &BTreeMap<NodeId, bool>,
) -> Vec<(NodeId, String)> {
    let serves =
        |node: &&CatalogNode| state_of(node) == NodeState::Active && reachable.contains(&node.id);
    let replicas = voters(cluster).map(Vec::len).max().unwrap_or(0);
    let has_room = cluster.members().filter(serves).count() >= replicas;
    let names = cluster.names();

    let reason = |node: &CatalogNode| {
        let id = node.id;
        let is_overdue = *away.get(&node.id)?;
        let is_used = holds_replicas(cluster, id);
        let label = names.node(id);
        if is_used && !has_room {
            None
        } else if let Some(new) = successor(cluster, node).filter(serves) {
            Some(format!("{} has taken the place of {label}", names.node(new.id)))
        } else if state_of(node) == NodeState::Joining {
            is_overdue.then(|| format!("{label} did not finish joining"))
        } else {
            (is_used && is_overdue).then(|| format!("{label} has been unreachable for too long"))
        }
    };

    cluster.members().filter_map(|node| Some((node.id, reason(node)?))).collect()
}
