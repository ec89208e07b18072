//! Computes the layout that a requested change would produce.
//!
//! It depends only on the catalog's nodes and the reachability that the caller passes in, and it
//! changes nothing.

use super::auto_rebalance::shares_address;
use sojourn_cluster::layout::Layout;
use sojourn_cluster::planner::{self, Move, PlacementPolicy, Plan, PlanError, PlanNode, Standing};
use sojourn_cluster::{NodeId, ShardId};
use sojourn_engine::catalog::ClusterState;
use sojourn_engine::catalog::cluster::{layout_to_stored, state_of};
use sojourn_proto::node_names::NodeNames;
use sojourn_proto::{stored, v1};
use std::collections::{BTreeMap, BTreeSet};
use v1::wish::Wish as Kind;

/// With fewer replicas than this, losing one node makes its shards unavailable.
const MIN_FAULT_TOLERANT_REPLICAS: usize = 3;
/// The advice for a group whose majority cannot return.
const LOST_DISKS_ADVICE: &str = "if their disks are lost, stop the other nodes and create a new cluster from \
    all their data directories with `sojourn restore DIR... --data NEW`";

/// A validated change.
pub struct PlannedChange {
    /// The layout now.
    pub before: Layout,
    pub plan: Plan,
    /// Nodes whose state changes with it.
    pub nodes: Vec<stored::NodeStateChange>,
}

impl PlannedChange {
    /// Whether it changes nothing.
    pub fn is_empty(&self) -> bool {
        self.plan.is_empty() && self.nodes.is_empty()
    }

    /// Also moves the shards whose members are not those of the layout, as after a change that was
    /// cancelled.
    #[must_use]
    pub fn with_repairs(mut self, status: &v1::ClusterStatus) -> PlannedChange {
        let is_there = |id: &NodeId| {
            status
                .nodes
                .iter()
                .any(|n| n.reachable && n.info.as_ref().is_some_and(|info| info.id == *id))
        };
        for found in status.shards.iter().filter(|shard| super::status::differs_from_layout(shard))
        {
            let shard = ShardId(found.shard as u16);
            let voters = self.plan.target.voters(shard).to_vec();
            let add: Vec<NodeId> =
                voters.iter().filter(|node| !found.voters.contains(node)).copied().collect();
            let remove = found
                .voters
                .iter()
                .chain(&found.learners)
                .filter(|node| !voters.contains(node))
                .copied()
                .collect();
            // a move that waits for a node would hold up the change that removes it
            if add.iter().all(is_there) && self.plan.moves.iter().all(|m| m.shard != shard) {
                self.plan.moves.push(Move { shard, add, remove, voters });
            }
        }
        self
    }

    /// Builds the catalog request that starts the change.
    pub fn into_request(
        self,
        id: String,
        wishes: Vec<v1::Wish>,
        actor: String,
        reason: String,
    ) -> stored::BeginChange {
        let shards = self.plan.moves.iter().map(|m| m.shard.0.into()).collect();
        // The node was unused, so record a plain removal.
        let wishes = wishes.into_iter().map(|wish| match wish.wish {
            Some(Kind::RemoveUnused(node)) => v1::Wish { wish: Some(Kind::Remove(node)) },
            _ => wish,
        });

        stored::BeginChange {
            change: Some(stored::ClusterChange {
                id,
                state: v1::ChangeState::Running as u32,
                wishes: wishes.collect(),
                actor,
                reason,
                shards,
                before: Some(layout_to_stored(&self.before)),
                ..Default::default()
            }),
            layout: Some(layout_to_stored(&self.plan.target)),
            nodes: self.nodes,
        }
    }
}

/// The requested state of each named node.
fn requested_states(
    cluster: &ClusterState,
    wishes: &[v1::Wish],
) -> Result<BTreeMap<NodeId, v1::NodeState>, String> {
    let names = cluster.names();
    let mut wished = BTreeMap::new();
    for wish in wishes {
        let (node, state) = match wish.wish {
            Some(Kind::Drain(node)) => (node, v1::NodeState::Draining),
            Some(Kind::Remove(node) | Kind::RemoveUnused(node)) => (node, v1::NodeState::Removed),
            Some(Kind::Activate(node)) => (node, v1::NodeState::Active),
            None => {
                return Err(
                    "a requested change is empty: expected drain, remove or activate".into()
                );
            }
        };

        let known = cluster.nodes.get(&node).filter(|n| state_of(n) != v1::NodeState::Removed);
        let Some(known) = known else {
            // An operator who replaces a disk and then removes the old ID may find that the cluster
            // was quicker.
            let was_replaced = cluster
                .nodes
                .get(&node)
                .is_some_and(|old| cluster.members().any(|new| shares_address(old, new)));
            if was_replaced && state == v1::NodeState::Removed {
                continue;
            }
            let why = if cluster.nodes.contains_key(&node) {
                format!("{} has already been removed", names.node(node))
            } else {
                format!("there is no node {node}")
            };
            let present = names.nodes(cluster.members().map(|n| n.id));
            return Err(format!("{why}; the cluster has {present}"));
        };

        if state_of(known) == v1::NodeState::Joining && state != v1::NodeState::Removed {
            return Err(format!(
                "{} is still joining: wait until it is active, or remove it",
                names.node(node)
            ));
        }
        if wished.insert(node, state).is_some_and(|before| before != state) {
            return Err(format!(
                "two changes were requested for {}: expected one",
                names.node(node)
            ));
        }
    }

    Ok(wished)
}

/// Plans the requested change. `away` has the unreachable nodes with the reasons, and `catalog` has
/// the catalog's voters.
///
/// # Errors
/// A text: what is wrong with the wish and what to do instead.
pub fn plan(
    cluster: &ClusterState,
    wishes: &[v1::Wish],
    away: &BTreeMap<NodeId, String>,
    catalog: &BTreeSet<NodeId>,
) -> Result<PlannedChange, String> {
    let wished = requested_states(cluster, wishes)?;
    let before = cluster.layout()?;
    let votes = before.nodes();
    let names = cluster.names();
    if let Some(why) = node_in_use_error(&names, &before, wishes, away) {
        return Err(why);
    }

    let nodes: Vec<PlanNode> = cluster
        .nodes
        .values()
        .filter_map(|node| {
            let state = wished.get(&node.id).copied().unwrap_or_else(|| state_of(node));
            let standing = match state {
                v1::NodeState::Active => Standing::Active,
                v1::NodeState::Joining => Standing::Joining,
                v1::NodeState::Draining => Standing::Draining,
                // A live node can be removed too, but is drained first.
                v1::NodeState::Removed if !votes.contains(&node.id) => return None,
                v1::NodeState::Removed if away.contains_key(&node.id) => Standing::Dead,
                v1::NodeState::Removed | v1::NodeState::Unspecified => Standing::Draining,
            };
            Some(PlanNode { id: node.id, zone: node.zone.clone(), standing })
        })
        .collect();
    let plan = planner::plan(&before, &nodes, PlacementPolicy::default())
        .and_then(Plan::require_no_stuck_shards)
        .map_err(|error| describe_plan_error(&names, &error))?;

    if let Some(why) = no_quorum_error(&names, &before, &plan.moves, away) {
        return Err(why);
    }
    if let Some(why) = excessive_shrink_error(&before, &plan.moves) {
        return Err(why);
    }
    if let Some((node, why)) = unreachable_recipient(&plan.moves, away) {
        return Err(format!(
            "{} would receive replicas but cannot be reached ({why}); start it, or remove it",
            names.node(node)
        ));
    }

    let nodes = wished
        .into_iter()
        .filter(|(node, state)| cluster.nodes.get(node).is_some_and(|n| state_of(n) != *state))
        .map(|(node, state)| {
            let votes = votes.contains(&node) || catalog.contains(&node);
            let state = match state {
                // The node is drained first, including its catalog vote, and removed when the
                // change ends.
                v1::NodeState::Removed if votes => v1::NodeState::Draining,
                state => state,
            };
            stored::NodeStateChange { node, state: state as u32 }
        })
        .collect();
    Ok(PlannedChange { before, plan, nodes })
}

/// Rewords the planner's errors that call for action on a machine, because it knows only IDs.
fn describe_plan_error(names: &NodeNames, error: &PlanError) -> String {
    let PlanError::MajorityLost { shard, dead, shards, .. } = error else {
        return error.to_string();
    };
    let others =
        if *shards > 1 { format!(" (this affects {shards} shards)") } else { String::new() };
    format!(
        "{}{others}; bring one of them back, or wait until their replicas have moved before removing them; {LOST_DISKS_ADVICE}",
        majority_lost_message(names, shard, dead)
    )
}

fn majority_lost_message(
    names: &NodeNames,
    group: impl std::fmt::Display,
    gone: &[NodeId],
) -> String {
    format!(
        "{group} cannot be changed without a majority of its voters, and {} cannot be reached",
        names.nodes(gone)
    )
}

/// Finds a node that may be removed only if unused, but is running and holds replicas.
fn node_in_use_error(
    names: &NodeNames,
    before: &Layout,
    wishes: &[v1::Wish],
    away: &BTreeMap<NodeId, String>,
) -> Option<String> {
    wishes.iter().find_map(|wish| {
        let Some(Kind::RemoveUnused(node)) = wish.wish else {
            return None;
        };
        let holds = |n: &u16| before.voters(ShardId(*n)).contains(&node);
        let replicas = (0..before.shards()).filter(holds).count();
        (replicas > 0 && !away.contains_key(&node)).then(|| {
            format!(
                "{} is running and holds {replicas} replicas: drain it first (`sojourn cluster drain {node} \
                 --wait`), or remove it anyway with --force",
                names.node(node)
            )
        })
    })
}

/// Finds a shard that would lose at least half of its voters at once and shrink by more than one.
/// The remaining voters would take over in a single step, with no check in between.
fn excessive_shrink_error(before: &Layout, moves: &[Move]) -> Option<String> {
    moves.iter().find_map(|m| {
        let voters = before.voters(m.shard).len();
        let fewer = voters.saturating_sub(m.voters.len());
        (fewer > 1).then(|| {
            format!(
                "{} would have {} voters instead of {voters}: remove nodes one at a time, or add nodes first",
                m.shard,
                m.voters.len()
            )
        })
    })
}

/// Warnings to show before a plan is applied.
pub fn plan_warnings(planned: &PlannedChange) -> Vec<String> {
    let least = |layout: &Layout| {
        let shards = 0..layout.shards();
        shards.map(|n| layout.voters(ShardId(n)).len()).min().unwrap_or(0)
    };
    let before = least(&planned.before);
    let after = least(&planned.plan.target);
    let fewer = after < before && after < MIN_FAULT_TOLERANT_REPLICAS;
    let mut notes = Vec::new();
    if fewer {
        notes.push(format!(
            "shards will have {after} replicas instead of {before}: {}",
            match after {
                1 => "losing a node will lose its data",
                _ => "shards will be unavailable while either of their two nodes is down",
            }
        ));
    }
    notes
}

/// Finds a shard that the plan would change but that has no quorum.
fn no_quorum_error(
    names: &NodeNames,
    before: &Layout,
    moves: &[Move],
    away: &BTreeMap<NodeId, String>,
) -> Option<String> {
    moves.iter().find_map(|m| {
        let voters = before.voters(m.shard);
        let gone: Vec<NodeId> = voters.iter().filter(|v| away.contains_key(v)).copied().collect();
        (gone.len() * 2 >= voters.len()).then(|| {
            let why = majority_lost_message(names, m.shard, &gone);
            format!("{why}; bring one of them back first; {LOST_DISKS_ADVICE}")
        })
    })
}

/// Explains why the catalog cannot be changed, if a majority of its voters is unreachable.
pub fn catalog_quorum_error(
    names: &NodeNames,
    voters: &BTreeSet<NodeId>,
    away: &BTreeMap<NodeId, String>,
) -> Option<String> {
    let gone: Vec<NodeId> = voters.iter().filter(|v| away.contains_key(v)).copied().collect();
    (!gone.is_empty() && gone.len() * 2 >= voters.len()).then(|| {
        let why = majority_lost_message(names, "the catalog", &gone);
        format!("{why}; bring one of them back first; {LOST_DISKS_ADVICE}")
    })
}

fn unreachable_recipient<'a>(
    moves: &[Move],
    away: &'a BTreeMap<NodeId, String>,
) -> Option<(NodeId, &'a String)> {
    let given: BTreeSet<NodeId> = moves.iter().flat_map(|m| &m.add).copied().collect();
    given.into_iter().find_map(|node| Some((node, away.get(&node)?)))
}

/// How many shards each node owns and holds by a layout.
pub fn node_loads(cluster: &ClusterState, layout: &Layout) -> Vec<v1::NodeLoad> {
    let mut loads: BTreeMap<NodeId, v1::NodeLoad> = cluster
        .members()
        .map(|node| (node.id, v1::NodeLoad { node: node.id, ..Default::default() }))
        .collect();
    for shard in 0..layout.shards() {
        for (membership, voter) in layout.voters(ShardId(shard)).iter().enumerate() {
            let load = loads
                .entry(*voter)
                .or_insert_with(|| v1::NodeLoad { node: *voter, ..Default::default() });
            load.replicas += 1;
            load.owns += u32::from(membership == 0);
        }
    }
    loads.into_values().collect()
}

/// The number of catalog voters: an odd number up to five, except that both nodes of a pair vote.
pub fn catalog_voter_count(nodes: usize) -> usize {
    match nodes {
        0..=2 => nodes,
        3 | 4 => 3,
        _ => 5,
    }
}

#[cfg(test)]
mod tests;
