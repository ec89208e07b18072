//! The layout: a versioned assignment of voters to shards, committed in the catalog.
//!
//! It is the intended placement, which can differ from a group's actual membership. This module is
//! pure.

use crate::id::{NodeId, ShardId};
use std::collections::BTreeSet;

/// The most shards that a cluster can have.
pub const MAX_SHARDS: usize = 32_768;
/// The most voters that a shard can have.
pub const MAX_VOTERS: usize = 7;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LayoutError {
    #[error("a layout of {found} shards, expected a power of two, 1 to {MAX_SHARDS}")]
    Shards { found: usize },
    #[error("{shard} has {found} voters, expected 1 to {MAX_VOTERS}")]
    Voters { shard: ShardId, found: usize },
    /// A node is listed twice among a shard's voters.
    #[error("{shard} names node {node} twice, expected each voter once")]
    Twice { shard: ShardId, node: NodeId },
    /// The new version is not the current version plus one.
    #[error("layout version {found} cannot follow version {current}, expected {}", current + 1)]
    Version { found: u64, current: u64 },
    /// The number of shards has changed.
    #[error(
        "a layout of {found} shards cannot follow one of {current}, because the number of shards is fixed"
    )]
    Resized { found: usize, current: usize },
}

/// Each shard's voters, with the preferred owner first. The number of shards is always a power of
/// two, and each has between one and [`MAX_VOTERS`] distinct voters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Layout {
    version: u64,
    shards: Vec<Vec<NodeId>>,
}

impl Layout {
    /// Validates and creates a layout. Versions start at 1.
    pub fn new(version: u64, shards: Vec<Vec<NodeId>>) -> Result<Layout, LayoutError> {
        if !shards.len().is_power_of_two() || shards.len() > MAX_SHARDS {
            return Err(LayoutError::Shards { found: shards.len() });
        }
        for (voters, number) in shards.iter().zip(0..) {
            let shard = ShardId(number);
            if voters.is_empty() || voters.len() > MAX_VOTERS {
                return Err(LayoutError::Voters { shard, found: voters.len() });
            }
            let mut seen = BTreeSet::new();
            if let Some(node) = voters.iter().find(|node| !seen.insert(**node)) {
                return Err(LayoutError::Twice { shard, node: *node });
            }
        }
        Ok(Layout { version, shards })
    }

    /// The layout of a cluster of one node.
    ///
    /// # Errors
    /// `shards` is not a power of two.
    pub fn single_node(shards: u16, node: NodeId) -> Result<Layout, LayoutError> {
        Layout::new(1, vec![vec![node]; usize::from(shards)])
    }

    /// Creates this layout's successor, which must have the next version and the same number of
    /// shards. All of a shard's voters may change at once: the new ones catch up as learners and
    /// take over by joint consensus, so no committed entry is lost.
    pub fn successor(&self, version: u64, shards: Vec<Vec<NodeId>>) -> Result<Layout, LayoutError> {
        if version != self.version + 1 {
            return Err(LayoutError::Version { found: version, current: self.version });
        }
        if shards.len() != self.shards.len() {
            return Err(LayoutError::Resized { found: shards.len(), current: self.shards.len() });
        }
        Layout::new(version, shards)
    }

    /// Increases by one with each change.
    pub fn version(&self) -> u64 {
        self.version
    }

    pub fn shards(&self) -> u16 {
        // At most MAX_SHARDS, which fits.
        self.shards.len() as u16
    }

    /// A shard's voters, with the preferred owner first. Empty for an unknown shard.
    pub fn voters(&self, shard: ShardId) -> &[NodeId] {
        self.shards.get(usize::from(shard.0)).map_or(&[], Vec::as_slice)
    }

    /// The preferred owner of a shard.
    pub fn owner(&self, shard: ShardId) -> Option<NodeId> {
        self.voters(shard).first().copied()
    }

    /// The shards in which `node` is a voter.
    pub fn shards_of(&self, node: NodeId) -> impl Iterator<Item = ShardId> + '_ {
        self.shards
            .iter()
            .zip(0..)
            .filter(move |(voters, _)| voters.contains(&node))
            .map(|(_, n)| ShardId(n))
    }

    /// Every node that is a voter in at least one shard.
    pub fn nodes(&self) -> BTreeSet<NodeId> {
        self.shards.iter().flatten().copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ring::{Ring, RingNode, VIRTUAL_NODES};
    use proptest::prelude::*;

    #[test]
    fn invalid_layouts_are_rejected_with_a_reason() {
        let why = |shards| Layout::new(1, shards).expect_err("no layout").to_string();
        assert_eq!(
            why(vec![vec![1]; 3]),
            "a layout of 3 shards, expected a power of two, 1 to 32768"
        );
        assert_eq!(why(vec![]), "a layout of 0 shards, expected a power of two, 1 to 32768");
        assert_eq!(why(vec![vec![1], vec![]]), "shard 1 has 0 voters, expected 1 to 7");
        assert_eq!(
            why(vec![vec![1, 2, 1]]),
            "shard 0 names node 1 twice, expected each voter once"
        );
    }

    #[test]
    fn a_successor_layout_needs_the_next_version_and_the_same_shard_count() {
        let first = Layout::new(1, vec![vec![1, 2, 3], vec![2, 3, 1]]).expect("a layout");
        let next =
            first.successor(2, vec![vec![1, 2, 4], vec![2, 3, 1]]).expect("one voter changed");
        assert_eq!(
            (next.version(), next.owner(ShardId(0)), next.owner(ShardId(9))),
            (2, Some(1), None)
        );
        assert_eq!(next.shards_of(4).collect::<Vec<_>>(), [ShardId(0)]);
        assert_eq!(next.nodes(), BTreeSet::from([1, 2, 3, 4]));
        let why = |version, shards| {
            first.successor(version, shards).expect_err("does not follow").to_string()
        };
        assert_eq!(why(3, vec![]), "layout version 3 cannot follow version 1, expected 2");
        assert_eq!(
            why(2, vec![vec![1]; 4]),
            "a layout of 4 shards cannot follow one of 2, because the number of shards is fixed"
        );
        assert_eq!(
            why(2, vec![vec![1, 4, 4], vec![2, 3, 1]]),
            "shard 0 names node 4 twice, expected each voter once"
        );
        let alone = Layout::single_node(2, 1).expect("a layout");
        let moved = alone.successor(2, vec![vec![2], vec![3, 4, 5]]).expect("every voter changed");
        assert_eq!(moved.nodes(), BTreeSet::from([2, 3, 4, 5]));
    }

    proptest! {
        #[test]
        fn the_ring_proposes_valid_layouts(count in 1_u64..9, bits in 0_u32..9, zones in 1_u64..4) {
            let nodes: Vec<RingNode> =
                (1..=count).map(|id| RingNode { id, zone: format!("z{}", id % zones) }).collect();
            let validated = Layout::new(1, Ring::new(&nodes, VIRTUAL_NODES).propose(1 << bits, 3));
            let layout = validated.expect("a proposal holds the invariants");
            let held: usize = layout.nodes().into_iter().map(|node| layout.shards_of(node).count()).sum();
            prop_assert_eq!(held, usize::from(layout.shards()) * 3.min(count as usize));
        }
    }
}
