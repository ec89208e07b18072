//! Chooses the order in which to start a plan's moves.

use super::Move;
use crate::id::{NodeId, ShardId};
use crate::layout::Layout;
use std::collections::{BTreeMap, BTreeSet};

/// The number of upcoming moves from which the best is chosen.
const LOOKAHEAD_MOVES: usize = 1024;

/// The reason for a move, most urgent first.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum MoveReason {
    /// The shard has too few replicas. The value is its number of live ones.
    MissingReplicas(usize),
    /// A replica must leave its node.
    NodeLeaving,
    /// The move improves the balance.
    Balance,
    /// Only the order of the voters changes.
    PreferredOwner,
}

/// The moves that turn `before` into `after`, most urgent first.
pub(super) fn ordered_moves(
    before: &Layout,
    after: &[Vec<NodeId>],
    dead: &BTreeSet<NodeId>,
    usable: &[NodeId],
    replicas: usize,
) -> Vec<Move> {
    let mut by_need: BTreeMap<MoveReason, Vec<Move>> = BTreeMap::new();
    for (voters, number) in after.iter().zip(0..) {
        let shard = ShardId(number);
        let old = before.voters(ShardId(number));
        if old == voters {
            continue;
        }

        let missing = |of: &[NodeId], from: &[NodeId]| -> Vec<NodeId> {
            of.iter().filter(|node| !from.contains(node)).copied().collect()
        };
        let add = missing(voters, old);
        let remove = missing(old, voters);

        let live = old.iter().filter(|voter| !dead.contains(voter)).count();
        let need = if !add.is_empty() && live < replicas {
            MoveReason::MissingReplicas(live)
        } else if remove.iter().any(|node| !usable.contains(node)) {
            MoveReason::NodeLeaving
        } else if !(add.is_empty() && remove.is_empty()) {
            MoveReason::Balance
        } else {
            MoveReason::PreferredOwner
        };
        let voters = voters.clone();
        by_need.entry(need).or_default().push(Move { shard, add, remove, voters });
    }

    let mut held = BTreeMap::new();
    let mut owned = BTreeMap::new();
    for shard in (0..before.shards()).map(ShardId) {
        for voter in before.voters(shard) {
            *held.entry(*voter).or_insert(0_i64) += 1;
        }
        if let Some(owner) = before.owner(shard) {
            *owned.entry(owner).or_insert(0_i64) += 1;
        }
    }

    let mut ordered = Vec::new();
    for mut remaining in by_need.into_values() {
        while !remaining.is_empty() {
            let load =
                |of: &BTreeMap<NodeId, i64>, node: &NodeId| of.get(node).copied().unwrap_or(0);
            // Prefer moves from the most loaded nodes to the least loaded.
            let priority = |(_, next): &(usize, &Move)| {
                let target_load: i64 = next.add.iter().map(|node| load(&held, node)).sum();
                let source_load: i64 = next.remove.iter().map(|node| load(&held, node)).sum();
                let owner = |node: Option<NodeId>| node.map_or(0, |node| load(&owned, &node));
                let owners = owner(next.voters.first().copied()) - owner(before.owner(next.shard));
                (target_load - source_load, owners, next.shard)
            };
            let Some((place, _)) =
                remaining.iter().take(LOOKAHEAD_MOVES).enumerate().min_by_key(priority)
            else {
                break;
            };

            let next = remaining.remove(place);
            for node in &next.add {
                *held.entry(*node).or_default() += 1;
            }
            for node in &next.remove {
                *held.entry(*node).or_default() -= 1;
            }
            if let Some(owner) = before.owner(next.shard) {
                *owned.entry(owner).or_default() -= 1;
            }
            if let Some(owner) = next.voters.first() {
                *owned.entry(*owner).or_default() += 1;
            }
            ordered.push(next);
        }
    }
    ordered
}
