//! Logs changes of ownership, membership and layout, and the end of a replica's rebuild, so that
//! an operator can reconstruct an incident.

use super::ClusterContext;
use sojourn_cluster::{GroupId, LogTrust, Role};
use sojourn_engine::catalog::ClusterState;
use sojourn_engine::catalog::cluster::{state_of, state_of_change};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

const REBUILD_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Logs when this node gains or loses a shard or the catalog. Dropping it counts as a loss.
pub(super) struct OwnershipChangeLogger {
    group: GroupId,
    /// The Raft term in which this node owns the group, if it does.
    owned_term: Option<u64>,
}

impl OwnershipChangeLogger {
    pub fn new(group: GroupId) -> OwnershipChangeLogger {
        OwnershipChangeLogger { group, owned_term: None }
    }

    pub fn record_role(&mut self, role: &Role) {
        self.set_owned_term(match role {
            Role::Owner { term, .. } => Some(*term),
            Role::Follower { .. } | Role::Leading | Role::Closed { .. } => None,
        });
    }

    fn set_owned_term(&mut self, owned_term: Option<u64>) {
        if owned_term == self.owned_term {
            return;
        }

        let shard = self.group.shard().map(|shard| shard.0);
        let what = if shard.is_some() { "shard" } else { "catalog" };
        if let Some(term) = self.owned_term {
            let event = "ownership_lost";
            tracing::info!(shard, term, event, "this node no longer owns the {what}");
        }
        if let Some(term) = owned_term {
            tracing::info!(
                shard,
                term,
                event = "ownership_gained",
                "this node now owns the {what}"
            );
        }
        self.owned_term = owned_term;
    }
}

impl Drop for OwnershipChangeLogger {
    fn drop(&mut self) {
        self.set_owned_term(None);
    }
}

/// Logs everything except the ownership of shards, which the replica manager follows.
pub(crate) async fn run(node: Arc<ClusterContext>) {
    tokio::join!(log_catalog_ownership(&node), log_cluster_changes(&node), log_rebuilds(&node));
}

async fn log_catalog_ownership(node: &ClusterContext) {
    let mut role = node.catalog.group().role();
    let mut log = OwnershipChangeLogger::new(GroupId::CATALOG);
    loop {
        let current = role.borrow_and_update().clone();
        log.record_role(&current);
        if role.changed().await.is_err() {
            return;
        }
    }
}

async fn log_cluster_changes(node: &ClusterContext) {
    let mut cluster = node.catalog.watch_cluster();
    let mut previous = cluster.borrow_and_update().clone();
    while cluster.changed().await.is_ok() {
        let current = cluster.borrow_and_update().clone();
        log_node_state_changes(&previous, &current);
        log_membership_change(&previous, &current);
        log_layout_changes(&previous, &current);
        previous = current;
    }
}

fn log_node_state_changes(previous: &ClusterState, current: &ClusterState) {
    for node in current.nodes.values() {
        if previous.nodes.get(&node.id).is_none_or(|old| old.state != node.state) {
            let state = format!("{:?}", state_of(node)).to_lowercase();
            tracing::info!(
                event = "node_state_changed",
                node = node.id,
                name = node.name,
                state,
                "a node is now {state}"
            );
        }
    }
}

fn log_membership_change(previous: &ClusterState, current: &ClusterState) {
    let Some(change) = &current.change else { return };
    if previous.change.as_ref().is_none_or(|old| old.id != change.id || old.state != change.state) {
        let state = format!("{:?}", state_of_change(change)).to_lowercase();
        tracing::info!(
            event = "membership_change",
            change = change.id,
            state,
            actor = change.actor,
            moves = change.shards.len(),
            "a membership change is {state}"
        );
    }
}

fn log_layout_changes(previous: &ClusterState, current: &ClusterState) {
    let (Some(old), Some(new)) = (&previous.layout, &current.layout) else { return };
    for (shard, (from, to)) in old.shards.iter().zip(&new.shards).enumerate() {
        if from != to {
            tracing::info!(
                event = "layout_changed",
                shard,
                layout = new.version,
                from = ?from.voters,
                to = ?to.voters,
                "a shard's planned replicas have changed"
            );
        }
    }
}

/// Logs each replica that had lost log entries, once its peers have sent them again.
async fn log_rebuilds(node: &ClusterContext) {
    let mut logged = BTreeSet::new();
    loop {
        tokio::time::sleep(REBUILD_POLL_INTERVAL).await;
        let rebuilt = rebuilt_groups(node);
        for group in rebuilt.difference(&logged) {
            tracing::info!(event = "replica_rebuilt", %group, "the peers have rebuilt a replica");
        }
        logged = rebuilt;
    }
}

fn rebuilt_groups(node: &ClusterContext) -> BTreeSet<GroupId> {
    let shards = node.shards.all();
    let groups = shards.iter().map(|shard| &shard.group).chain([node.catalog.group()]);
    groups.filter(|group| group.log_trust() == LogTrust::Rebuilt).map(|group| group.id()).collect()
}
