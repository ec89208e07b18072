//! Consistent hashing with virtual nodes, zones and bounded loads.
//!
//! A customer's hash selects a shard ([`shard_of`]), and the shard's position on the ring puts the
//! nodes in order ([`Ring::order`]). A replica or an owner goes to the first of them that satisfies
//! the zones (`Ring::candidates`) and the load bound (`first_fit`). The [planner](crate::planner)
//! applies this rule to whatever must move in a layout, and [`Ring::propose`] applies it to an
//! empty cluster. Both are pure.

use crate::id::{NodeId, ShardId};
use crate::runtime::mix;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// The default number of points (virtual nodes) that each node has on the hash ring.
pub const VIRTUAL_NODES: u32 = 128;
/// How far a node's load may be from the average, in percent.
const TOLERANCE_PERCENT: usize = 25;

/// The shard of a key's hash: its high bits, so that every shard can later be split in two.
///
/// `shards` is a power of two, 1 to 32,768. (Any other number gives slices of almost equal size; 0
/// counts as 1.)
pub fn shard_of(hash: u64, shards: u16) -> ShardId {
    // Computes `hash * shards / 2^64`, which is the hash's high bits when `shards` is a power of
    // two.
    ShardId(((u128::from(hash) * u128::from(shards.max(1))) >> 64) as u16)
}

/// The acceptable loads when `nodes` share `total` replicas or ownerships.
pub(crate) fn tolerated_load_range(total: usize, nodes: usize) -> RangeInclusive<usize> {
    let divisor = nodes.max(1) * 100;
    let least = total * (100 - TOLERANCE_PERCENT) / divisor;
    least..=(total * (100 + TOLERANCE_PERCENT)).div_ceil(divisor)
}

/// Picks the first candidate that has room, or else the least loaded one. `candidates` are in ring
/// order, which breaks ties.
pub(crate) fn first_fit(
    candidates: &[NodeId],
    has_room: impl Fn(NodeId) -> bool,
    load: impl Fn(NodeId) -> usize,
) -> Option<NodeId> {
    let nodes = || candidates.iter().copied();
    let first = nodes().find(|node| has_room(*node));
    first.or_else(|| nodes().min_by_key(|node| load(*node)))
}

/// A node as the ring sees it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct RingNode {
    /// The node's ID, which determines its points.
    pub id: NodeId,
    /// Its failure domain. A shard's replicas are spread over as many zones as possible.
    pub zone: String,
}

#[derive(Debug, Clone)]
pub struct Ring {
    points: Vec<(u64, NodeId)>,
    /// The number of each node's zone.
    zones: BTreeMap<NodeId, usize>,
    zone_count: usize,
}

impl Ring {
    /// A ring of these nodes, each with `virtual_nodes` points (0 counts as 1). A node named twice
    /// counts once.
    pub fn new(nodes: &[RingNode], virtual_nodes: u32) -> Ring {
        let nodes: BTreeMap<NodeId, &str> = nodes.iter().map(|n| (n.id, &*n.zone)).collect();
        let mut points: Vec<(u64, NodeId)> = nodes
            .keys()
            .flat_map(|id| (0..virtual_nodes.max(1)).map(|n| (mix(mix(*id) ^ u64::from(n)), *id)))
            .collect();
        points.sort_unstable();
        let names: BTreeSet<&str> = nodes.values().copied().collect();
        let numbered = |(id, zone)| (id, names.iter().take_while(|name| **name != zone).count());
        Ring { points, zones: nodes.into_iter().map(numbered).collect(), zone_count: names.len() }
    }

    /// Every node once, clockwise from the shard's position. Adding or removing a node never
    /// reorders the others.
    pub fn order(&self, shard: ShardId) -> Vec<NodeId> {
        let position = mix(!u64::from(shard.0));
        let start = self.points.partition_point(|(point, _)| *point < position);
        let (before, after) = self.points.split_at(start);
        let mut seen = BTreeSet::new();
        let distinct = after.iter().chain(before).map(|(_, id)| *id).filter(|id| seen.insert(*id));
        distinct.take(self.zones.len()).collect()
    }

    pub(crate) fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.zones.keys().copied()
    }

    pub(crate) fn zone_count(&self) -> usize {
        self.zone_count
    }

    pub(crate) fn zones_of(&self, nodes: &[NodeId]) -> BTreeSet<usize> {
        nodes.iter().map(|node| self.zones[node]).collect()
    }

    /// The nodes of `order` that may join `voters`: those in an unused zone, or any other once
    /// every zone is used.
    pub(crate) fn candidates(&self, order: &[NodeId], voters: &[NodeId]) -> Vec<NodeId> {
        let used = self.zones_of(voters);
        let may_join = |node: &NodeId| {
            if used.len() == self.zone_count {
                !voters.contains(node)
            } else {
                !used.contains(&self.zones[node])
            }
        };
        order.iter().copied().filter(may_join).collect()
    }

    /// Places every shard from scratch, and returns its voters with the preferred owner first.
    /// Fewer nodes than `replicas` give fewer voters.
    ///
    /// A node may take up to 25% more than the average load. This slack lets most shards use their
    /// first choices on the ring, so adding or removing a node changes little of the result.
    pub fn propose(&self, shards: u16, replicas: usize) -> Vec<Vec<NodeId>> {
        let nodes = self.zones.len();
        let replicas = replicas.min(nodes);
        let most_owned = *tolerated_load_range(usize::from(shards), nodes).end();
        let most_held = *tolerated_load_range(usize::from(shards) * replicas, nodes).end();
        let mut held: BTreeMap<NodeId, usize> = self.nodes().map(|node| (node, 0)).collect();
        let mut owned = held.clone();
        let place = |shard| {
            let order = self.order(ShardId(shard));
            let mut voters = Vec::with_capacity(replicas);
            for replica in 0..replicas {
                let owns = replica == 0;
                let has_room =
                    |node| held[&node] < most_held && (!owns || owned[&node] < most_owned);
                let candidates = self.candidates(&order, &voters);
                if let Some(node) = first_fit(&candidates, has_room, |node| held[&node]) {
                    *held.entry(node).or_default() += 1;
                    *owned.entry(node).or_default() += usize::from(owns);
                    voters.push(node);
                }
            }
            voters
        };
        (0..shards).map(place).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn nodes(count: u64, zones: u64) -> Vec<RingNode> {
        (1..=count).map(|id| RingNode { id, zone: format!("z{}", id % zones.max(1)) }).collect()
    }

    fn loads(placed: &[Vec<NodeId>]) -> (BTreeMap<NodeId, usize>, BTreeMap<NodeId, usize>) {
        let mut owned = BTreeMap::new();
        let mut held = BTreeMap::new();
        for voters in placed {
            if let Some(first) = voters.first() {
                *owned.entry(*first).or_default() += 1;
            }
            for voter in voters {
                *held.entry(*voter).or_default() += 1;
            }
        }
        (owned, held)
    }

    #[test]
    fn a_shard_is_the_high_bits_of_the_hash() {
        assert_eq!(shard_of(0, 32), ShardId(0));
        assert_eq!(shard_of(u64::MAX, 32), ShardId(31));
        assert_eq!(shard_of(0x8000_0000_0000_0000, 2), ShardId(1));
        assert_eq!(shard_of(u64::MAX, 1), ShardId(0));
        assert_eq!(shard_of(u64::MAX, 0), ShardId(0));
        assert_eq!(shard_of(0x0123_4567_89ab_cdef, 256), ShardId(0x01));
    }

    #[test]
    fn a_single_node_is_assigned_every_shard() {
        assert_eq!(Ring::new(&nodes(1, 1), VIRTUAL_NODES).propose(4, 3), vec![vec![1]; 4]);
        assert_eq!(Ring::new(&[], VIRTUAL_NODES).propose(2, 3), vec![Vec::<NodeId>::new(); 2]);
    }

    #[test]
    fn the_proposed_placement_is_stable() {
        // Any node may plan a change, so all releases should agree on the ring.
        let placed = Ring::new(&nodes(5, 5), VIRTUAL_NODES).propose(8, 3);
        assert_eq!(
            placed,
            Ring::new(&nodes(5, 5).into_iter().rev().collect::<Vec<_>>(), VIRTUAL_NODES)
                .propose(8, 3)
        );
        let text = placed
            .iter()
            .map(|v| format!("{}{}{}", v[0], v[1], v[2]))
            .collect::<Vec<_>>()
            .join(" ");
        assert_eq!(text, "512 153 314 154 431 412 245 532");
    }

    proptest! {
        // Roughly one case per possible ring size.
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn halves_of_a_shard_are_its_children(hash: u64, bits in 0_u32..15) {
            let shards = 1_u16 << bits;
            let twice = 2_u16 << bits;
            prop_assert_eq!(shard_of(hash, twice).0 / 2, shard_of(hash, shards).0);
            prop_assert!(shard_of(hash, shards).0 < shards);
        }

        #[test]
        fn load_is_bounded(count in 1_u64..12, bits in 3_u32..9) {
            let shards = 1_u16 << bits;
            let placed = Ring::new(&nodes(count, count), VIRTUAL_NODES).propose(shards, 3);
            let replicas = 3.min(count as usize);
            let (owned, held) = loads(&placed);
            let bound = |sum: usize| (sum * 125).div_ceil(count as usize * 100);
            for voters in &placed {
                prop_assert_eq!(voters.iter().collect::<BTreeSet<_>>().len(), replicas);
            }
            prop_assert!(owned.values().all(|n| *n <= bound(usize::from(shards))), "{:?}", owned);
            // The last shards may have to take whichever node is left, one above the bound.
            prop_assert!(held.values().all(|n| *n <= bound(usize::from(shards) * replicas) + 1), "{:?}", held);
        }

        #[test]
        fn zones_are_kept_apart(count in 3_u64..12, zones in 1_u64..5) {
            let nodes = nodes(count, zones);
            let zone: BTreeMap<NodeId, &str> = nodes.iter().map(|n| (n.id, n.zone.as_str())).collect();
            let there = zone.values().collect::<BTreeSet<_>>().len();
            for voters in Ring::new(&nodes, VIRTUAL_NODES).propose(64, 3) {
                let used = voters.iter().map(|v| zone[v]).collect::<BTreeSet<_>>().len();
                prop_assert_eq!(used, there.min(3));
            }
        }

        #[test]
        fn another_node_takes_little_more_than_its_share(count in 3_u64..11, bits in 5_u32..9) {
            let shards = 1_u16 << bits;
            let before = Ring::new(&nodes(count, 100), VIRTUAL_NODES).propose(shards, 3);
            let after = Ring::new(&nodes(count + 1, 100), VIRTUAL_NODES).propose(shards, 3);
            let moved: usize = before
                .iter()
                .zip(&after)
                .map(|(b, a)| a.iter().filter(|voter| !b.contains(voter)).count())
                .sum();
            let share = usize::from(shards) * 3 / (count as usize + 1);
            // The tighter load bound displaces a few extra replicas. Modulo hashing would move
            // nearly all of them.
            prop_assert!(moved <= share * 5 / 2 + 8, "{moved} moved, the share is {share}");
        }
    }
}
