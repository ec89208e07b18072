//! Cluster membership and ownership: joining ([`join`]), this node's replicas ([`replica_manager`],
//! [`shards`]), the state of other nodes ([`peer_status`], [`topology`]) and their requests
//! ([`peer_api`]). Layout changes are planned ([`changes`], [`auto_rebalance`]) and then carried
//! out ([`executor`], [`leader_balancer`], [`catalog_members`]) or cancelled ([`cancel`]).

pub mod auto_rebalance;
pub mod cancel;
pub mod catalog_members;
pub mod changes;
pub mod clocks;
pub mod disk;
pub mod divergence;
pub(crate) mod event_log;
pub mod executor;
pub mod handover;
pub mod history_check;
pub mod join;
pub mod leader_balancer;
pub mod level;
pub mod own_groups;
pub mod peer_api;
pub mod peer_status;
pub mod replica_manager;
pub mod shards;
pub mod status;
pub mod step;
pub mod topology;
pub mod verify;

use shards::Shards;
use sojourn_cluster::transport::peers::PeerTransport;
use sojourn_cluster::{Fitness, GroupId, Host, NodeId, Role};
use sojourn_engine::actions::attempt::ActionContext;
use sojourn_engine::catalog::Catalog;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use topology::Topology;

/// What a node says about the shipping of its log to the backup location.
#[derive(Default)]
pub struct ShippingState {
    /// Its report to the other nodes, unless it ships nothing.
    pub report: Option<sojourn_proto::stored::NodeShipping>,
    /// The state of the whole cluster, as far as this node knows.
    pub status: Option<sojourn_proto::v1::ContinuousBackup>,
}

/// What the parts of this module share.
pub struct ClusterContext {
    pub me: NodeId,
    /// The cluster's ID.
    pub cluster: String,
    /// Runs this node's Raft groups.
    pub host: Arc<Host>,
    /// The connections to the other nodes.
    pub transport: Arc<PeerTransport>,
    pub catalog: Arc<Catalog>,
    /// The replicas of this node.
    pub shards: Arc<Shards>,
    /// Tracks each shard's owner.
    pub topology: Arc<Topology>,
    /// Cancelled when the node starts to shut down.
    pub stopping: CancellationToken,
    /// What a clean stop waits for.
    pub handover: handover::Handover,
    /// False while this node's clock cannot be trusted.
    pub may_own: watch::Receiver<bool>,
    /// Where its actions go, which its status reports on.
    pub actions: Arc<ActionContext>,
    /// The certificates and counters of its client ports.
    pub listeners: Arc<crate::listeners::Listeners>,
    /// Monitors free disk space.
    pub disk: disk::Disk,
    /// How many times it has verified all of its history files.
    pub history_checks: AtomicU64,
    /// Finds the other nodes and verifies their identities.
    pub search: Arc<crate::identity::search::PeerSearch>,
    /// Why this node's last scheduled backup failed.
    pub backup_failure: parking_lot::Mutex<Option<String>>,
    /// The limits that its features have registered for monitoring.
    pub capacities: parking_lot::RwLock<Vec<crate::health::capacity::Capacity>>,
    /// The sources of its features' notices in the status.
    pub notices: parking_lot::RwLock<Vec<crate::health::NoticeSource>>,
    /// Why the consent log is behind, for each backup location where it is.
    pub consent_log_failures: parking_lot::Mutex<Vec<String>>,
    /// The latest state of continuous backup.
    pub shipping: parking_lot::Mutex<ShippingState>,
    /// The state of its background jobs.
    pub jobs: Arc<crate::jobs::JobMonitor>,
    /// The failures of this node's actors.
    pub actor_failures: Arc<sojourn_engine::actors::node::FailureCounts>,
    /// Why it cannot open or remove a replica, by shard.
    pub replica_failures: replica_manager::ReplicaFailures,
    /// The feature level of its data folder, which every other node must support.
    pub folder_level: Arc<crate::folder::FolderLevel>,
}

impl ClusterContext {
    /// Formats a node for a message, as in `node 2 (machine-3)`.
    pub fn node_label(&self, node: NodeId) -> String {
        self.topology.cluster().names().node(node)
    }

    /// The node that owns the catalog, as far as is known.
    pub fn catalog_owner(&self) -> Option<NodeId> {
        match &*self.catalog.group().role().borrow() {
            Role::Owner { node, .. } => Some(*node),
            Role::Follower { leader: Some(leader) } => {
                self.topology.owner_in_later_term(self.catalog.group()).or(Some(*leader))
            }
            Role::Leading | Role::Follower { leader: None } | Role::Closed { .. } => {
                self.topology.claimed_owner(GroupId::CATALOG)
            }
        }
    }

    /// Publishes changes to the catalog's owner and to this node's eligibility to own groups, until
    /// the node stops.
    pub async fn publish_status_changes(self: Arc<ClusterContext>) {
        let mut role = self.catalog.group().role();
        let mut may_own = self.may_own.clone();
        let mut fitness = self.host.fitness();
        loop {
            tokio::select! {
                changed = fitness.changed() => if changed.is_err() { return },
                changed = role.changed() => if changed.is_err() { return },
                changed = may_own.changed() => if changed.is_err() { return },
                () = self.stopping.cancelled() => return,
            }
            self.topology.notify_own_change();
        }
    }

    /// Whether other nodes should hand groups to this one.
    pub fn accepts_ownership(&self) -> bool {
        !self.stopping.is_cancelled() && self.is_fit_to_own() && self.fitness().is_fit()
    }

    /// Whether this node's clock, disk, links and history are all in order. If not, it hands over
    /// its groups.
    pub fn is_fit_to_own(&self) -> bool {
        self.can_serve() && !self.fitness().lagging
    }

    /// Whether nothing is wrong with this node, except perhaps its speed.
    fn can_serve(&self) -> bool {
        let fitness = self.fitness();
        *self.may_own.borrow()
            && !self.disk.is_low_on_space()
            && self.history_damage().is_none()
            && !fitness.cut_off
            && !fitness.disk_stalled
    }

    /// Whether other nodes can call this one, and its disk responds.
    pub fn fitness(&self) -> Fitness {
        *self.host.fitness().borrow()
    }

    /// The damage that this node has found in its history.
    pub fn history_damage(&self) -> Option<&str> {
        self.catalog.history().damage()
    }

    /// Whether this node runs the cluster-wide jobs: it owns the catalog, its time is confirmed,
    /// and the cluster is not suspended. A restored cluster that is only being inspected must not
    /// send, erase or back up anything.
    pub fn is_coordinator(&self) -> bool {
        self.owns_catalog() && *self.may_own.borrow() && !self.topology.is_suspended()
    }

    /// Whether this node owns the catalog.
    pub fn owns_catalog(&self) -> bool {
        matches!(&*self.catalog.group().role().borrow(), Role::Owner { .. })
    }
}
