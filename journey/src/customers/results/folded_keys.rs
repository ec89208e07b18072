//! The hashes of the IDs of orders that a record no longer lists.

/// A set in one sorted block of memory, because each of a wholesaler's orders copies it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FoldedKeys(Vec<u64>);

impl FoldedKeys {
    /// In ascending order.
    pub fn as_slice(&self) -> &[u64] {
        &self.0
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn contains(&self, key: u64) -> bool {
        self.0.binary_search(&key).is_ok()
    }

    pub(super) fn remove(&mut self, key: u64) {
        if let Ok(index) = self.0.binary_search(&key) {
            self.0.remove(index);
        }
    }
}

impl Extend<u64> for FoldedKeys {
    fn extend<I: IntoIterator<Item = u64>>(&mut self, keys: I) {
        for key in keys {
            if let Err(index) = self.0.binary_search(&key) {
                self.0.insert(index, key);
            }
        }
    }
}

impl FromIterator<u64> for FoldedKeys {
    fn from_iter<I: IntoIterator<Item = u64>>(keys: I) -> FoldedKeys {
        let mut keys = Vec::from_iter(keys);
        keys.sort_unstable();
        keys.dedup();
        FoldedKeys(keys)
    }
}
