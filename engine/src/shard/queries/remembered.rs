//! Caches data read from history, by customer hash, until those customers change.

use std::collections::HashMap;

/// Interns names as numbers, starting at 1.
#[derive(Default)]
pub(crate) struct Names {
    pub names: Vec<String>,
    numbers: HashMap<String, u32>,
}

impl Names {
    pub fn number(&mut self, name: &str) -> u32 {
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
pub(in crate::shard) struct Remembered<T> {
    customers: HashMap<u64, Known<T>>,
    bytes: usize,
}

struct Known<T> {
    chain: u64,
    bytes: usize,
    value: T,
}

/// The approximate size limit per shard. Values that do not fit are not cached.
const MOST: usize = 16 << 20;

impl<T> Default for Remembered<T> {
    fn default() -> Self {
        Remembered { customers: HashMap::new(), bytes: 0 }
    }
}

impl<T: Clone> Remembered<T> {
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
        if self.bytes < MOST {
            self.bytes += bytes;
            let known = Known { chain, bytes, value };
            self.customers.insert(hash, known);
        }
    }
}
