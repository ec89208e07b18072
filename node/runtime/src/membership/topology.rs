//! Tracks each shard's owner, from local groups and from other nodes' reports. This is only a
//! routing hint, because a node rejects requests for shards that it does not own.

use super::divergence::Divergence;
use super::shards::Shards;
use parking_lot::Mutex;
use sojourn_cluster::{Group, GroupId, NodeId, Role, ShardId};
use sojourn_engine::catalog::ClusterState;
use sojourn_engine::owner::Shard;
use sojourn_proto::cluster as wire;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::watch;
use tokio::time::Instant;

/// The location of a shard's owner.
#[derive(Clone)]
pub enum Owner {
    /// On this node.
    Here(Arc<Shard>),
    /// On another node.
    There(NodeId),
    /// No owner is known now.
    Unknown,
}

/// The last known status of another node.
#[derive(Clone, Debug)]
pub struct PeerStatus {
    /// The node's last response.
    pub status: Option<Arc<wire::StatusResponse>>,
    /// Why the node is unreachable, if it is.
    pub unreachable_reason: Option<String>,
    /// When the node last became reachable or unreachable.
    pub since: Instant,
    /// The node's clock minus this node's, in microseconds.
    pub clock_offset: Option<i64>,
}

/// Tracks each shard's owner.
pub struct Topology {
    pub me: NodeId,
    /// The shards whose replicas differ, as found by this node or reported by others.
    pub divergence: Divergence,
    shards: Arc<Shards>,
    cluster: watch::Receiver<Arc<ClusterState>>,
    peers: Mutex<BTreeMap<NodeId, PeerStatus>>,
    version: watch::Sender<u64>,
    own: watch::Sender<u64>,
}

impl Topology {
    /// Starts without any peer status.
    pub fn new(
        me: NodeId,
        shards: Arc<Shards>,
        cluster: watch::Receiver<Arc<ClusterState>>,
    ) -> Topology {
        Topology {
            me,
            shards,
            cluster,
            divergence: Divergence::default(),
            peers: Mutex::default(),
            version: watch::channel(1).0,
            own: watch::channel(1).0,
        }
    }

    /// A number that rises whenever an owner, a node or the layout may have changed.
    pub fn version(&self) -> watch::Receiver<u64> {
        self.version.subscribe()
    }

    /// A counter that rises when this node's own status changes. Peer reports never raise it, or
    /// two nodes would wake each other forever.
    pub fn own_version(&self) -> watch::Receiver<u64> {
        self.own.subscribe()
    }

    /// Notifies watchers of a change that came from outside this node.
    pub fn notify_changed(&self) {
        self.version.send_modify(|version| *version += 1);
    }

    /// Notes a change in this node's own status, which completes pending polls.
    pub fn notify_own_change(&self) {
        self.own.send_modify(|version| *version += 1);
        self.notify_changed();
    }

    /// Nodes, layout and change.
    pub fn cluster(&self) -> Arc<ClusterState> {
        self.cluster.borrow().clone()
    }

    /// Whether the cluster was restored and has not begun.
    pub fn is_suspended(&self) -> bool {
        self.cluster.borrow().is_suspended()
    }

    /// The voters of a shard that cannot be reached, by the layout.
    pub fn unreachable_voters(&self, shard: u16) -> Vec<NodeId> {
        let cluster = self.cluster();
        let voters =
            cluster.layout.as_ref().and_then(|layout| layout.shards.get(usize::from(shard)));
        let heard = self.peers.lock();
        let mut away: Vec<NodeId> = voters
            .into_iter()
            .flat_map(|shard| shard.voters.iter().copied())
            .filter(|node| heard.get(node).is_some_and(|h| h.unreachable_reason.is_some()))
            .collect();
        away.sort_unstable();
        away
    }

    /// A shard's owner according to the local replica, unless another node claims a later term. A
    /// replica outside its group does not learn of new leaders.
    pub fn owner(&self, number: u16) -> Owner {
        let group = GroupId::of_shard(ShardId(number));
        if let Some(shard) = self.shards.local(number) {
            let role = shard.group.role().borrow().clone();
            match role {
                Role::Owner { .. } => return Owner::Here(shard),
                Role::Follower { leader: Some(leader) } if leader != self.me => {
                    return Owner::There(self.owner_in_later_term(&shard.group).unwrap_or(leader));
                }
                Role::Leading | Role::Follower { .. } | Role::Closed { .. } => {}
            }
        }
        self.claimed_owner(group).map_or(Owner::Unknown, Owner::There)
    }

    /// The node that says that it owns a group, in the highest term.
    pub fn claimed_owner(&self, group: GroupId) -> Option<NodeId> {
        self.latest_claim(group).map(|(_, node)| node)
    }

    /// The node that owns a group in a later term than this node's replica has heard of.
    pub fn owner_in_later_term(&self, replica: &Group) -> Option<NodeId> {
        let (term, node) = self.latest_claim(replica.id())?;
        (term > replica.term()).then_some(node)
    }

    /// The highest term in which a node claims to own a group, and that node.
    fn latest_claim(&self, group: GroupId) -> Option<(u64, NodeId)> {
        let heard = self.peers.lock();
        heard
            .iter()
            .filter(|(_, h)| h.unreachable_reason.is_none())
            .filter_map(|(node, heard)| {
                let groups = &heard.status.as_ref()?.groups;
                let claim = groups.iter().find(|g| g.group == group.0 && g.role == "owner")?;
                Some((claim.term, *node))
            })
            .max()
    }

    /// What is known of the other nodes.
    pub fn peer_statuses(&self) -> BTreeMap<NodeId, PeerStatus> {
        self.peers.lock().clone()
    }

    /// Records a peer's status.
    pub fn record_status(&self, node: NodeId, status: wire::StatusResponse, clock_offset: i64) {
        self.divergence.merge(&status.comparisons);

        let mut heard = self.peers.lock();
        let old = heard.remove(&node);
        let news = old.as_ref().is_none_or(|old| {
            old.unreachable_reason.is_some()
                || old.status.as_ref().is_none_or(|old| has_relevant_change(old, &status))
        });
        let back = old.as_ref().is_some_and(|old| old.unreachable_reason.is_some());
        let since = match old {
            Some(old) if old.unreachable_reason.is_none() => old.since,
            _ => Instant::now(),
        };
        heard.insert(
            node,
            PeerStatus {
                status: Some(Arc::new(status)),
                unreachable_reason: None,
                since,
                clock_offset: Some(clock_offset),
            },
        );
        drop(heard);

        if back {
            tracing::info!(node, event = "node_reachable", "the node is reachable again");
        }
        if news {
            self.notify_changed();
        }
    }

    /// Marks a peer as unreachable.
    pub fn mark_unreachable(&self, node: NodeId, why: String) {
        let mut heard = self.peers.lock();
        let old = heard.remove(&node);
        let news = old.as_ref().is_none_or(|old| old.unreachable_reason.is_none());
        match &old {
            Some(old) if old.unreachable_reason.is_none() => {
                tracing::warn!(node, why, event = "node_unreachable", "the node cannot be reached");
            }
            None => tracing::info!(node, why, "the node cannot be reached yet"),
            Some(_) => {}
        }

        let since = match &old {
            Some(old) if old.unreachable_reason.is_some() => old.since,
            _ => Instant::now(),
        };
        heard.insert(
            node,
            PeerStatus {
                status: old.and_then(|old| old.status),
                unreachable_reason: Some(why),
                since,
                clock_offset: None,
            },
        );
        drop(heard);

        if news {
            self.notify_changed();
        }
    }

    /// Forgets a node that has left the cluster.
    pub fn forget(&self, node: NodeId) {
        if self.peers.lock().remove(&node).is_some() {
            self.notify_changed();
        }
    }
}

/// Whether a status has changed in a way that callers wait for. Clocks and log positions always
/// change, so they are ignored.
fn has_relevant_change(old: &wire::StatusResponse, new: &wire::StatusResponse) -> bool {
    let same = |(old, new): (&wire::GroupStatus, &wire::GroupStatus)| {
        let applied = new.applied;
        let last = new.last;
        let then = wire::GroupStatus { applied, last, ..old.clone() };
        then == *new
    };
    old.node != new.node
        || old.stopping != new.stopping
        || (old.events, old.cluster_level) != (new.events, new.cluster_level)
        || old.groups.len() != new.groups.len()
        || !old.groups.iter().zip(&new.groups).all(same)
}
