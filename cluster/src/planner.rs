//! Plans the replica moves, and their order, that lead from the current layout to the desired one.
//!
//! Replicas stay where they are unless a node leaves, the zones require it or the load is uneven.
//! The [ring](crate::ring) chooses the destination of those that move.
//!
//! The planner is pure: the same layout, nodes and policy give the same plan on every node. It does
//! not track progress, so the caller requests a new plan when something changes.

mod level;
mod order;
mod places;

use crate::id::{NodeId, ShardId};
use crate::layout::{Layout, LayoutError, MAX_VOTERS};
use crate::ring::{Ring, RingNode, VIRTUAL_NODES};
use std::collections::{BTreeMap, BTreeSet};

// Planning has no time limit, which could matter with a very large number of shards.

/// A node's eligibility to hold replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    /// Can hold replicas and receive more.
    Active,
    /// Registered, but not ready to hold replicas.
    Joining,
    /// Still running, but all its replicas must move elsewhere.
    Draining,
    /// Permanently lost, so its replicas must be rebuilt elsewhere.
    Dead,
}

/// A node as the planner sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlanNode {
    pub id: NodeId,
    /// The node's failure domain. A shard's replicas are spread over as many zones as possible.
    pub zone: String,
    pub standing: Standing,
}

/// The requirements that a layout should meet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PlacementPolicy {
    /// Replicas per shard, from 1 to [`MAX_VOTERS`], limited by the number of eligible nodes. The
    /// default is 3.
    pub replicas: usize,
}

impl Default for PlacementPolicy {
    fn default() -> Self {
        PlacementPolicy { replicas: 3 }
    }
}

/// A change to one shard's voters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Move {
    pub shard: ShardId,
    pub add: Vec<NodeId>,
    pub remove: Vec<NodeId>,
    /// The voters afterwards, the preferred owner first. With nothing to add or remove, only their
    /// order changes.
    pub voters: Vec<NodeId>,
}

/// A shard that a plan leaves unchanged, because its members cannot be changed without a majority.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stuck {
    pub shard: ShardId,
    pub voters: Vec<NodeId>,
    pub dead: Vec<NodeId>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// The layout afterwards: the next version, or the current one when there is nothing to do.
    pub target: Layout,
    /// One move for each shard that changes. Shards with missing replicas come first, and the order
    /// keeps the load even throughout.
    pub moves: Vec<Move>,
    /// The resulting replicas per shard. Lower than the policy's number if there are too few nodes.
    pub replicas: usize,
    /// The shards that cannot be changed.
    pub stuck: Vec<Stuck>,
}

impl Plan {
    pub fn is_empty(&self) -> bool {
        self.moves.is_empty()
    }

    /// Returns the plan, or `MajorityLost` if any shard is stuck.
    pub fn require_no_stuck_shards(self) -> Result<Plan, PlanError> {
        match self.stuck.first() {
            None => Ok(self),
            Some(stuck) => Err(PlanError::MajorityLost {
                shard: stuck.shard,
                voters: stuck.voters.clone(),
                dead: stuck.dead.clone(),
                shards: self.stuck.len(),
            }),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PlanError {
    /// The number of replicas is out of range.
    #[error("{found} replicas were requested, expected 1 to {MAX_VOTERS}")]
    Replicas { found: usize },
    /// A node is listed twice.
    #[error("node {node} is named twice, expected each node once")]
    Twice { node: NodeId },
    /// A voter is not a node of the cluster.
    #[error(
        "{shard} includes node {node}, which is not among the nodes {known:?}; list it too, as dead if it will not return"
    )]
    Unknown { shard: ShardId, node: NodeId, known: Vec<NodeId> },
    /// No node is active.
    #[error(
        "no node would be left to hold replicas (draining: {draining:?}, dead: {dead:?}, joining: {joining:?}); add a node and wait until it is active, or keep one of the draining nodes"
    )]
    NoNodes { draining: Vec<NodeId>, dead: Vec<NodeId>, joining: Vec<NodeId> },
    /// A shard has no live majority.
    #[error(
        "nodes {dead:?} of the voters {voters:?} of {shard} are dead, and its members cannot be changed without a majority{}; bring one of them back, or wait until their replicas have moved before removing them", if *shards > 1 { format!(" (this affects {shards} shards)") } else { String::new() }
    )]
    MajorityLost {
        /// The first such shard.
        shard: ShardId,
        voters: Vec<NodeId>,
        dead: Vec<NodeId>,
        /// The number of affected shards.
        shards: usize,
    },
    /// The resulting layout is invalid.
    #[error("the plan is not a valid layout: {0}")]
    Layout(LayoutError),
}

/// Plans the moves from `current` to a layout in which only active nodes hold replicas. As far as
/// possible, each shard gets the requested number of replicas in different zones, and replicas and
/// preferred owners are spread evenly.
///
/// Each node's load ends up within 25% of the average, rounded outwards, or as close as zones and
/// stuck shards allow. A layout within these bounds is left alone, and any other is evened out with
/// few moves. Planning again from the result gives an empty plan.
///
/// Each replica that moves takes O(shards × nodes) time.
///
/// # Errors
/// See [`PlanError`]. A shard that has lost its majority is not an error: see [`Plan::stuck`] and
/// [`Plan::require_no_stuck_shards`].
pub fn plan(
    current: &Layout,
    nodes: &[PlanNode],
    wishes: PlacementPolicy,
) -> Result<Plan, PlanError> {
    if !(1..=MAX_VOTERS).contains(&wishes.replicas) {
        return Err(PlanError::Replicas { found: wishes.replicas });
    }

    let mut known: BTreeMap<NodeId, &PlanNode> = BTreeMap::new();
    for node in nodes {
        if known.insert(node.id, node).is_some() {
            return Err(PlanError::Twice { node: node.id });
        }
    }

    let shards = || (0..current.shards()).map(ShardId);
    for shard in shards() {
        let unknown = current.voters(shard).iter().find(|v| !known.contains_key(v));
        if let Some(node) = unknown {
            return Err(PlanError::Unknown {
                shard,
                node: *node,
                known: known.into_keys().collect(),
            });
        }
    }

    let nodes_with = |standing: Standing| -> Vec<NodeId> {
        known.values().filter(|node| node.standing == standing).map(|node| node.id).collect()
    };
    let active = nodes_with(Standing::Active);
    if active.is_empty() {
        return Err(PlanError::NoNodes {
            draining: nodes_with(Standing::Draining),
            dead: nodes_with(Standing::Dead),
            joining: nodes_with(Standing::Joining),
        });
    }

    let replicas = wishes.replicas.min(active.len());
    let dead: BTreeSet<NodeId> = nodes_with(Standing::Dead).into_iter().collect();
    let stuck: Vec<Stuck> = shards()
        .filter_map(|shard| detect_stuck_shard(shard, current.voters(shard), &dead))
        .collect();
    let fixed: BTreeSet<ShardId> = stuck.iter().map(|stuck| stuck.shard).collect();

    let on_ring = |id: &NodeId| RingNode { id: *id, zone: known[id].zone.clone() };
    let ring = Ring::new(&active.iter().map(on_ring).collect::<Vec<_>>(), VIRTUAL_NODES);
    let voters = places::assign(current, &ring, replicas, &fixed);
    let moves = order::ordered_moves(current, &voters, &dead, &active, replicas);
    let target = if moves.is_empty() {
        current.clone()
    } else {
        current.successor(current.version() + 1, voters).map_err(PlanError::Layout)?
    };
    Ok(Plan { target, moves, replicas, stuck })
}

/// Reports the shard as stuck if it has no live majority.
fn detect_stuck_shard(shard: ShardId, voters: &[NodeId], dead: &BTreeSet<NodeId>) -> Option<Stuck> {
    let gone: Vec<NodeId> = voters.iter().filter(|v| dead.contains(v)).copied().collect();
    (gone.len() * 2 >= voters.len()).then(|| Stuck { shard, voters: voters.to_vec(), dead: gone })
}
