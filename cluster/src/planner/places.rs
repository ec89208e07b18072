//! Chooses each shard's replicas, and then its preferred owner among them. Both go through the same
//! steps: keep what may stay, place the rest in ring order, and even out the load.

use super::level::balance_load;
use crate::id::{NodeId, ShardId};
use crate::layout::Layout;
use crate::ring::{Ring, first_fit};
use std::collections::{BTreeMap, BTreeSet};

/// Returns each shard's voters, with the preferred owner first. The `fixed` shards stay as they
/// are.
pub(super) fn assign(
    before: &Layout,
    ring: &Ring,
    replicas: usize,
    fixed: &BTreeSet<ShardId>,
) -> Vec<Vec<NodeId>> {
    let voters = (0..before.shards())
        .map(ShardId)
        .map(|id| ShardPlacement::new(before.voters(id), ring.order(id), fixed.contains(&id)));
    let voters = Assignment::assign_nodes(ring, voters.collect(), replicas);
    let owners = voters.iter().map(|shard| {
        let order = shard.order.iter().filter(|node| shard.nodes.contains(node));
        ShardPlacement::new(&shard.before[..1], order.copied().collect(), shard.is_fixed)
    });
    let owners = Assignment::assign_nodes(ring, owners.collect(), 1);
    let in_order = |(shard, owner): (&ShardPlacement<'_>, &ShardPlacement<'_>)| {
        // The voters that stay keep their order, because a different order would count as a move.
        let mut nodes = shard.nodes.clone();
        nodes.sort_by_key(|node| {
            (!owner.nodes.contains(node), position(shard.before, *node), shard.rank(*node))
        });
        nodes
    };
    voters.iter().zip(&owners).map(in_order).collect()
}

/// The index of `node` in `nodes`, or `nodes.len()` if it is absent, so that it sorts last.
fn position(nodes: &[NodeId], node: NodeId) -> usize {
    nodes.iter().take_while(|other| **other != node).count()
}

/// The nodes that hold one shard's replicas, or its ownership.
pub(super) struct ShardPlacement<'a> {
    /// The shard's nodes in the current layout, with the preferred owner first.
    pub before: &'a [NodeId],
    /// The shard's nodes in the planned layout.
    pub nodes: Vec<NodeId>,
    /// The eligible nodes, in ring order.
    order: Vec<NodeId>,
    pub is_fixed: bool,
}

impl<'a> ShardPlacement<'a> {
    fn new(before: &'a [NodeId], order: Vec<NodeId>, is_fixed: bool) -> Self {
        let kept = before.iter().filter(|node| is_fixed || order.contains(node));
        ShardPlacement { before, nodes: kept.copied().collect(), order, is_fixed }
    }

    /// A node's position in ring order.
    pub fn rank(&self, node: NodeId) -> usize {
        position(&self.order, node)
    }

    /// The nodes that the plan adds to this shard.
    pub fn added(&self) -> impl Iterator<Item = &NodeId> {
        self.nodes.iter().filter(|node| !self.before.contains(node))
    }

    fn without(&self, node: NodeId) -> Vec<NodeId> {
        self.nodes.iter().copied().filter(|n| *n != node).collect()
    }
}

/// An assignment of replicas, or of ownerships, in progress.
pub(super) struct Assignment<'a, 'r> {
    ring: &'r Ring,
    pub shards: Vec<ShardPlacement<'a>>,
    /// The number of replicas, or of owned shards, assigned to each active node.
    pub loads: BTreeMap<NodeId, usize>,
    /// The average load per node, rounded down. Nodes with less are preferred for new assignments.
    pub share: usize,
}

impl<'a, 'r> Assignment<'a, 'r> {
    /// Gives every shard `wanted` nodes.
    fn assign_nodes(
        ring: &'r Ring,
        shards: Vec<ShardPlacement<'a>>,
        wanted: usize,
    ) -> Vec<ShardPlacement<'a>> {
        let mut loads: BTreeMap<NodeId, usize> = ring.nodes().map(|node| (node, 0)).collect();
        for node in shards.iter().flat_map(|shard| &shard.nodes) {
            loads.entry(*node).and_modify(|load| *load += 1);
        }
        let movable: Vec<usize> = (0..shards.len()).filter(|n| !shards[*n].is_fixed).collect();
        let mut places =
            Assignment { ring, share: shards.len() * wanted / loads.len(), shards, loads };

        for shard in &movable {
            while let Some(node) = places.surplus_node(*shard, wanted) {
                places.remove(*shard, node);
            }
        }

        let mut owned: BTreeMap<NodeId, usize> = BTreeMap::new();
        for shard in &places.shards {
            *owned.entry(shard.before[0]).or_default() += 1;
        }
        for shard in movable {
            for _ in places.shards[shard].nodes.len()..wanted {
                let ShardPlacement { before, order, nodes, .. } = &places.shards[shard];
                let mut candidates = ring.candidates(order, nodes);
                // If the shard is losing its owner, the new replica may become the next one, so
                // prefer nodes that own few shards.
                if !nodes.contains(&before[0]) {
                    candidates.sort_by_key(|node| owned.get(node));
                }
                if let Some(node) = places.choose(&candidates) {
                    places.add(shard, node);
                }
            }
        }

        balance_load(&mut places);
        places.shards
    }

    /// The node to remove from a shard that has too many, or that needs room for a node in another
    /// zone.
    fn surplus_node(&self, shard: usize, wanted: usize) -> Option<NodeId> {
        let shard = &self.shards[shard];
        let zones = |nodes: &[NodeId]| self.ring.zones_of(nodes).len();
        let wanted_zones = wanted.min(self.ring.zone_count());
        if shard.nodes.len() + wanted_zones.saturating_sub(zones(&shard.nodes)) <= wanted {
            return None;
        }
        // Prefer to keep a node that is alone in its zone, then the owner, then the less loaded.
        shard.nodes.iter().copied().max_by_key(|node| {
            let owns = shard.before[0] == *node;
            (zones(&shard.without(*node)), !owns, self.loads[node], shard.rank(*node))
        })
    }

    /// Picks the first candidate whose load is below `share`, or else the least loaded one.
    pub fn choose(&self, candidates: &[NodeId]) -> Option<NodeId> {
        let load = |node| self.loads[&node];
        first_fit(candidates, |node| load(node) < self.share, load)
    }

    /// The nodes that could take the place of `node` in a shard, in ring order.
    pub fn replacements(&self, shard: usize, node: NodeId) -> Vec<NodeId> {
        let shard = &self.shards[shard];
        self.ring.candidates(&shard.order, &shard.without(node))
    }

    pub fn add(&mut self, shard: usize, node: NodeId) {
        self.shards[shard].nodes.push(node);
        self.loads.entry(node).and_modify(|load| *load += 1);
    }

    pub fn remove(&mut self, shard: usize, node: NodeId) {
        self.shards[shard].nodes.retain(|other| *other != node);
        self.loads.entry(node).and_modify(|load| *load -= 1);
    }
}
