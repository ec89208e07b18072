//! A shard's buckets, ordered by customer hash.
//!
//! New buckets go into a tree. Its nodes are a third empty and are interleaved with short-lived
//! allocations, which stops the allocator from releasing their pages and costs up to 150 B per
//! customer. An idle shard moves them into one sorted vector, which takes 32 B per customer.

use crate::shard::replica::customer::Slot;
use std::collections::BTreeMap;
use std::ops::Bound;

/// An ordered map from customer hashes to slots. A hash is in `sorted` or in `added`, never both.
#[derive(Default)]
pub struct Buckets {
    sorted: Vec<(u64, Slot)>,
    added: BTreeMap<u64, Slot>,
}

impl Buckets {
    fn position(&self, hash: u64) -> Option<usize> {
        self.sorted.binary_search_by_key(&hash, |(hash, _)| *hash).ok()
    }

    pub fn len(&self) -> usize {
        self.sorted.len() + self.added.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn get(&self, hash: &u64) -> Option<&Slot> {
        match self.position(*hash) {
            Some(at) => Some(&self.sorted[at].1),
            None => self.added.get(hash),
        }
    }

    pub fn get_mut(&mut self, hash: &u64) -> Option<&mut Slot> {
        match self.position(*hash) {
            Some(at) => Some(&mut self.sorted[at].1),
            None => self.added.get_mut(hash),
        }
    }

    /// Inserts a slot, and returns the slot that it replaces.
    pub fn insert(&mut self, hash: u64, slot: Slot) -> Option<Slot> {
        match self.position(hash) {
            Some(at) => Some(std::mem::replace(&mut self.sorted[at].1, slot)),
            None => self.added.insert(hash, slot),
        }
    }

    /// Removes a slot. This takes linear time after compaction, but shards remove only buckets that
    /// they have just added or are restoring.
    pub fn remove(&mut self, hash: &u64) -> Option<Slot> {
        match self.position(*hash) {
            Some(at) => Some(self.sorted.remove(at).1),
            None => self.added.remove(hash),
        }
    }

    /// Iterates in hash order.
    pub fn iter(&self) -> impl Iterator<Item = (&u64, &Slot)> {
        self.iter_from(Bound::Unbounded)
    }

    /// The lowest and the highest hash, unless there are none.
    pub fn hash_range(&self) -> Option<(u64, u64)> {
        let (first, _) = self.iter().next()?;
        let last = self.sorted.last().map(|(hash, _)| hash).max(self.added.keys().next_back())?;
        Some((*first, *last))
    }

    /// A copy of all hashes, in ascending order.
    pub fn hashes(&self) -> Vec<u64> {
        self.iter().map(|(hash, _)| *hash).collect()
    }

    /// Iterates in hash order, from `start`.
    pub fn iter_from(&self, start: Bound<u64>) -> impl Iterator<Item = (&u64, &Slot)> {
        let skipped = self.sorted.partition_point(|(hash, _)| match start {
            Bound::Included(start) => *hash < start,
            Bound::Excluded(start) => *hash <= start,
            Bound::Unbounded => false,
        });
        let sorted = self.sorted[skipped..].iter().map(|(hash, slot)| (hash, slot));
        merge(sorted, self.added.range((start, Bound::Unbounded)))
    }

    /// Merges the tree into the sorted vector, once the tree is large enough to justify the copy.
    pub fn compact(&mut self) {
        if self.added.len() > self.sorted.len() / 8 {
            let len = self.len();
            let Buckets { sorted, added } = std::mem::take(self);
            self.sorted.reserve_exact(len);
            self.sorted.extend(merge(sorted.into_iter(), added.into_iter()));
        }
    }
}

fn merge<K: Ord, V>(
    left: impl Iterator<Item = (K, V)>,
    right: impl Iterator<Item = (K, V)>,
) -> impl Iterator<Item = (K, V)> {
    let mut left = left.peekable();
    let mut right = right.peekable();
    std::iter::from_fn(move || {
        left.next_if(|(key, _)| right.peek().is_none_or(|(other, _)| key < other))
            .or_else(|| right.next())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt, SeedableRng};

    #[test]
    fn the_bucket_map_behaves_like_a_btree_map_across_compactions() {
        let mut rng = rand::rngs::StdRng::seed_from_u64(1);
        let seen = |(hash, slot): (&u64, &Slot)| (*hash, slot.bytes());
        for _ in 0..20 {
            let mut buckets = Buckets::default();
            let mut tree = BTreeMap::new();
            for step in 0..200 {
                let hash = rng.random_range(0..48);
                let slot = Slot::Evicted(step, None);
                let replace = |old: &mut Slot| std::mem::replace(old, slot.clone());
                let (found, expected) = match rng.random_range(0..8) {
                    0 => {
                        buckets.compact();
                        (buckets.get(&hash).cloned(), tree.get(&hash).cloned())
                    }
                    1 | 2 => (buckets.remove(&hash), tree.remove(&hash)),
                    3 => (buckets.get_mut(&hash).map(replace), tree.get_mut(&hash).map(replace)),
                    _ => (buckets.insert(hash, slot.clone()), tree.insert(hash, slot)),
                };

                assert_eq!(found.map(|s| s.bytes()), expected.map(|s| s.bytes()));
                assert_eq!(buckets.len(), tree.len());
                for start in [Bound::Included(hash), Bound::Excluded(hash), Bound::Unbounded] {
                    let expected = tree.range((start, Bound::Unbounded)).map(seen);
                    assert!(buckets.iter_from(start).map(seen).eq(expected), "from {start:?}");
                }
            }
        }
    }
}
