//! Remembers the customers that were most recently dropped from a cache, so that it can tell a
//! customer who keeps returning from one who passes through once.

use crate::hashing::HashMap;

/// A value for each of the most recently inserted customer hashes.
#[derive(Default)]
pub(crate) struct RecentMap<V> {
    newer: HashMap<u64, V>,
    older: HashMap<u64, V>,
}

impl<V> RecentMap<V> {
    /// Remembers a hash for at least `capacity` further insertions, and for at most twice as many.
    pub(crate) fn insert(&mut self, hash: u64, value: V, capacity: usize) {
        if self.newer.len() >= capacity {
            std::mem::swap(&mut self.newer, &mut self.older);
            self.newer.clear();
        }
        self.newer.insert(hash, value);
    }

    /// Forgets a hash, and returns its value if it was remembered.
    pub(crate) fn remove(&mut self, hash: u64) -> Option<V> {
        let older = self.older.remove(&hash);
        self.newer.remove(&hash).or(older)
    }
}
