//! Balances the load by repeatedly moving a replica, or a shard's ownership, from the most loaded
//! node to one that holds at least two fewer. If no direct move is possible, a chain of moves
//! through other nodes is used.

use super::places::{Assignment, ShardPlacement};
use crate::id::NodeId;
use crate::ring::tolerated_load_range;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// What a step adds to the plan, cheapest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Cost {
    /// The step only changes a move that is already planned.
    Free,
    Replica,
    Owner,
}

/// A move of one replica or ownership. The best sorts first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Step {
    cost: Cost,
    /// The destination's and the source's positions in the shard's ring order. An early destination
    /// and a late source are preferred.
    ranks: (usize, Reverse<usize>),
    shard: usize,
    from: NodeId,
    to: NodeId,
}

/// Balances the load by redirecting moves that are already planned. Adds new moves only if a node's
/// load is still outside the tolerance.
pub(super) fn balance_load(places: &mut Assignment<'_, '_>) {
    even_out(places, Cost::Free);
    let tolerated = tolerated_load_range(places.loads.values().sum(), places.loads.len());
    if !places.loads.values().all(|load| tolerated.contains(load)) {
        even_out(places, Cost::Owner);
    }
}

fn even_out(places: &mut Assignment<'_, '_>, limit: Cost) {
    // The loop terminates, because each chain of moves reduces the sum of the squared loads.
    let mut stuck = BTreeSet::new();
    loop {
        // Among equally loaded nodes, pick one that is the destination of a planned move, because
        // redirecting that move costs nothing.
        let gaining: BTreeSet<&NodeId> =
            places.shards.iter().flat_map(ShardPlacement::added).collect();
        let Some((&from, _)) = places
            .loads
            .iter()
            .filter(|(node, _)| !stuck.contains(*node))
            .min_by_key(|(node, load)| Reverse((**load, gaining.contains(node))))
        else {
            return;
        };
        // A node that cannot shed load now is not tried again, since later moves between less
        // loaded nodes cannot change that.
        if !find_move_chain(places, from, limit)
            .is_some_and(|steps| try_apply_steps(places, &steps))
        {
            stuck.insert(from);
        }
    }
}

fn cost(before: &[NodeId], from: NodeId, to: NodeId) -> Cost {
    if before[0] == from {
        Cost::Owner
    } else if before.contains(&from) && !before.contains(&to) {
        Cost::Replica
    } else {
        Cost::Free
    }
}

/// Finds the shortest chain of moves from `start` to a node whose load is lower by at least two, by
/// breadth-first search.
fn find_move_chain(places: &Assignment<'_, '_>, start: NodeId, limit: Cost) -> Option<Vec<Step>> {
    let is_end = |node: &NodeId| places.loads[node] + 2 <= places.loads[&start];
    places.loads.keys().find(|node| is_end(node))?;

    let mut reached: BTreeMap<NodeId, Step> = BTreeMap::new();
    let mut frontier = BTreeSet::from([start]);
    while !frontier.is_empty() {
        let mut last_steps = Vec::new();
        let mut onward = Vec::new();
        for (number, shard) in places.shards.iter().enumerate().filter(|(_, s)| !s.is_fixed) {
            for &from in shard.nodes.iter().filter(|node| frontier.contains(node)) {
                let step = |to| Step {
                    cost: cost(shard.before, from, to),
                    ranks: (shard.rank(to), Reverse(shard.rank(from))),
                    shard: number,
                    from,
                    to,
                };
                let mut nodes = places.replacements(number, from);
                nodes.retain(|to| {
                    cost(shard.before, from, *to) <= limit
                        && *to != start
                        && !reached.contains_key(to)
                });
                let ends: Vec<NodeId> = nodes.iter().copied().filter(is_end).collect();
                match places.choose(&ends) {
                    Some(to) => last_steps.push(step(to)),
                    None => onward.extend(nodes.into_iter().map(step)),
                }
            }
        }

        let excess = |step: &Step| (places.loads[&step.to] + 1).saturating_sub(places.share);
        if let Some(last) = last_steps.into_iter().min_by_key(|step| (excess(step), *step)) {
            let earlier = |step: &Step| reached.get(&step.from).copied();
            return Some(std::iter::successors(Some(last), earlier).collect());
        }

        onward.sort_unstable();
        frontier = onward.iter().map(|step| step.to).collect();
        for step in onward {
            reached.entry(step.to).or_insert(step);
        }
    }
    None
}

/// Takes all steps, or none if two of them conflict in the same shard.
fn try_apply_steps(places: &mut Assignment<'_, '_>, steps: &[Step]) -> bool {
    for (taken, step) in steps.iter().enumerate() {
        if !places.replacements(step.shard, step.from).contains(&step.to) {
            for step in steps[..taken].iter().rev() {
                places.remove(step.shard, step.to);
                places.add(step.shard, step.from);
            }
            return false;
        }
        places.remove(step.shard, step.from);
        places.add(step.shard, step.to);
    }
    true
}
