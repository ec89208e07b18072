//! Caches data read from history, by customer hash, until those customers change.

use std::collections::HashMap;

/// Interns names as numbers, starting at 1.
#[derive(Default)]
pub(crate) struct NameInterner {
    pub names: Vec<String>,
    numbers: HashMap<String, u32>,
}

impl NameInterner {
    pub fn intern(&mut self, name: &str) -> u32 {
        if let Some(number) = self.numbers.get(name) {
            return *number;
        }
        self.names.push(name.to_owned());
        let number = self.names.len() as u32;
        self.numbers.insert(name.to_owned(), number);
        number
    }
}

/// A cached value for each customer hash. Each is stored with a hash of the customer's last
/// decision ID (`chain`), and is valid only while that is unchanged.
pub(in crate::shard) struct CustomerCache<T> {
    customers: HashMap<u64, CacheEntry<T>>,
    bytes: usize,
}

struct CacheEntry<T> {
    chain: u64,
    bytes: usize,
    value: T,
}

/// The approximate size limit per shard. Values that do not fit are not cached.
const MAX_CACHE_BYTES: usize = 16 << 20;

impl<T> Default for CustomerCache<T> {
    fn default() -> Self {
        CustomerCache { customers: HashMap::new(), bytes: 0 }
    }
}

impl<T: Clone> CustomerCache<T> {
    /// Returns `None` if nothing is cached, or the customers have changed since.
    pub fn get(&self, hash: u64, chain: u64) -> Option<T> {
        let known = self.customers.get(&hash);
        known.filter(|known| known.chain == chain).map(|known| known.value.clone())
    }

    /// `bytes` is the value's approximate size in memory.
    pub fn put(&mut self, hash: u64, chain: u64, bytes: usize, value: T) {
        if let Some(before) = self.customers.remove(&hash) {
            self.bytes -= before.bytes;
        }
        if self.bytes < MAX_CACHE_BYTES {
            self.bytes += bytes;
            let known = CacheEntry { chain, bytes, value };
            self.customers.insert(hash, known);
        }
    }
}
