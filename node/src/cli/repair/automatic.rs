//! With `cluster.rejoin`, a damaged node has its peers rebuild it, because a container that keeps
//! exiting offers nowhere to run `repair`.
//!
//! The node leaves its note of the damage, and restarts. The new process reads the note before it
//! opens any store, and sets the data aside if the peers hold a healthy copy. It never truncates
//! anything, so it cannot lose a signal.

use super::{findings, peer_addresses, peers, set_data_aside_for_rejoin};
use crate::cli::rejoin;
use crate::node::Node;
use sojourn_node_runtime::config::Config;
use sojourn_node_runtime::folder::damage::DamageNote;
use sojourn_node_runtime::identity::peers_file;
use sojourn_node_runtime::logging::print_warning;
use sojourn_node_runtime::membership::status::cluster_status;
use sojourn_node_runtime::node_error::NodeError;
use sojourn_proto::v1::{ClusterStatus, NodeStatus};
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::Instant;

/// How long after an attempt a node does not restart for another, so that neither absent peers nor
/// a broken disk can keep it in a loop.
const PAUSE_AFTER_ATTEMPT: Duration = Duration::from_secs(600);
/// How often a running node checks whether its history is damaged.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);

/// Whether this process may restart in order to repair its node. By default, it may not.
#[derive(Default)]
pub(in crate::cli) struct SelfRepair {
    allowed_from: Option<Instant>,
    data_dir: PathBuf,
}

impl SelfRepair {
    /// Repairs the data directory before the node starts, if an earlier process found damage there.
    pub(in crate::cli) async fn run_if_needed(config: &Config) -> SelfRepair {
        if !config.cluster.rejoin {
            return SelfRepair::default();
        }
        let data_dir = config.data.dir.clone();
        let Some(note) = DamageNote::read(&data_dir) else {
            return SelfRepair { allowed_from: Some(Instant::now()), data_dir };
        };

        match set_data_aside_if_peers_are_healthy(config, &note).await {
            Ok(done) => tracing::warn!(
                damage = note.what,
                "this node was damaged, so it rejoins under a new ID and its peers rebuild it; {done}; check the disk"
            ),
            Err(error) => tracing::warn!("this node cannot repair itself: {error}"),
        }
        SelfRepair { allowed_from: Some(Instant::now() + PAUSE_AFTER_ATTEMPT), data_dir }
    }

    fn is_allowed(&self) -> bool {
        self.allowed_from.is_some_and(|from| from <= Instant::now())
    }

    /// Replaces the process, unless the node may not repair itself now.
    pub(in crate::cli) fn restart_if_allowed(&self) {
        if self.is_allowed() {
            tracing::warn!("restarting, so that the peers can rebuild this node");
            rejoin::restart();
        }
    }

    /// Waits until a running node should restart because of its history, and leaves the note.
    /// Unlike other damage, this does not stop a node.
    pub(in crate::cli) async fn wait_for_history_damage(&self, node: &Node) {
        if self.allowed_from.is_none() {
            return std::future::pending().await;
        }

        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let status = cluster_status(&node.api.membership);
            let Some(damage) = replaceable_history_damage(&status).filter(|_| self.is_allowed())
            else {
                continue;
            };

            let note =
                DamageNote { what: format!("the history is damaged: {damage}"), witness: None };
            match note.write(&self.data_dir) {
                Ok(()) => return,
                Err(error) => {
                    print_warning(&format!("cannot leave a note of the damage: {error}"));
                    return std::future::pending().await;
                }
            }
        }
    }
}

async fn set_data_aside_if_peers_are_healthy(
    config: &Config,
    note: &DamageNote,
) -> Result<String, NodeError> {
    let dir = &config.data.dir;
    let peers_file = peers_file::read(dir);
    let addresses = peer_addresses(config, &peers_file, Some(note), &[]);
    let identity = findings::identify(dir, &peers_file, !addresses.is_empty())?;

    let copies = peers::fetch_peer_replica_health(config, &addresses, &identity).await?;
    if !copies.healthy {
        let problems = copies.problems.join("; ");
        return Err(NodeError::Other(format!("its peers hold no healthy copy: {problems}")));
    }
    set_data_aside_for_rejoin(dir, identity.folder, &copies.answered)
}

/// The damage to the history of the node that reports `status`, if the cluster can spare that node.
fn replaceable_history_damage(status: &ClusterStatus) -> Option<&str> {
    let id = |node: &NodeStatus| node.info.as_ref().map_or(0, |info| info.id);
    let own = status.nodes.iter().find(|node| id(node) == status.node)?;
    let is_healthy_peer = |voter: &&u64| {
        let mut nodes = status.nodes.iter();
        nodes.any(|node| id(node) == **voter && node.reachable && node.history_damage.is_empty())
    };
    let has_healthy_majority =
        |voters: &[u64]| voters.iter().filter(is_healthy_peer).count() * 2 > voters.len();

    let can_be_spared = has_healthy_majority(&status.catalog_voters)
        && status.shards.iter().all(|shard| has_healthy_majority(&shard.voters));
    (!own.history_damage.is_empty() && can_be_spared).then_some(&own.history_damage)
}
