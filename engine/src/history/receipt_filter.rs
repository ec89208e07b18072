//! An in-memory Bloom filter over a busy shard's receipt index, so that a new signal ID needs no
//! lookup in each day's keyspace.
//!
//! The filter is not stored. Checkpoints build it from the index while the shard has many lookups,
//! and drop it when they stop, so it neither delays startup nor uses memory on an idle node.
//!
//! It has no false negatives. It is built under the shard's writer lock, every writer adds its
//! receipts under that lock before committing them, and lookups use it only once it is complete.

use super::engine::Space;
use super::fault::HistoryError;
use super::receipts::receipt_key;
use super::store::Store;
use crate::hashing::HashMap;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

/// A shard gets a filter after this many lookups between two checkpoints, and keeps it while it has
/// a tenth as many.
const MIN_LOOKUPS_FOR_FILTER: usize = 1_000;
/// The number of receipts that a checkpoint scans into the filter per keyspace lookup, so that
/// building the filter costs about as much as the lookups did.
const RECEIPTS_SCANNED_PER_LOOKUP: usize = 4;
/// The most receipts that one checkpoint scans.
const MAX_RECEIPTS_PER_SCAN: usize = 500_000;
/// A node with more receipts than this builds no filters. They take two bytes per receipt.
const MAX_FILTERED_RECEIPTS: usize = 64 << 20;
/// A full filter has this many receipts per word, and lets about one new ID in 30 through to the
/// index.
const RECEIPTS_PER_WORD: usize = 8;

/// A Bloom filter in which each hash sets four bits of one word.
struct Bloom {
    words: Box<[AtomicU64]>,
    added: AtomicUsize,
}

impl Bloom {
    /// Creates a filter with room for twice `receipts`, to allow for growth.
    fn new(receipts: usize) -> Bloom {
        let words = (2 * receipts.max(MIN_LOOKUPS_FOR_FILTER)).div_ceil(RECEIPTS_PER_WORD);
        Bloom { words: (0..words).map(|_| AtomicU64::new(0)).collect(), added: AtomicUsize::new(0) }
    }

    fn capacity(&self) -> usize {
        self.words.len() * RECEIPTS_PER_WORD
    }

    fn is_full(&self) -> bool {
        self.added.load(Relaxed) > self.capacity()
    }

    fn word_and_mask(&self, hash: u128) -> (&AtomicU64, u64) {
        let word = hash as u64 % self.words.len() as u64;
        let bit = |shift: u32| 1u64 << ((hash >> shift) as u32 % 64);
        let bits = bit(64) | bit(70) | bit(76) | bit(82);
        (&self.words[word as usize], bits)
    }

    // Adds a receipt's hash. Relaxed ordering is enough, because the receipt stays in the shard's
    // buffer, which is read under a lock, until after this call.
    fn add(&self, hash: u128) {
        let (word, bits) = self.word_and_mask(hash);
        word.fetch_or(bits, Relaxed);
        self.added.fetch_add(1, Relaxed);
    }

    fn may_have(&self, hash: u128) -> bool {
        let (word, bits) = self.word_and_mask(hash);
        word.load(Relaxed) & bits == bits
    }
}

/// The day and the hash at which a scan continues.
type ScanCursor = (u32, u128);

#[derive(Clone)]
struct Filter {
    bloom: Arc<Bloom>,
    /// `None` once the scan is complete.
    unscanned: Option<ScanCursor>,
}

impl Filter {
    fn new(receipts: usize) -> Filter {
        Filter { bloom: Arc::new(Bloom::new(receipts)), unscanned: Some((0, 0)) }
    }
}

#[derive(Default)]
struct ShardFilter {
    /// Lookups since the last checkpoint.
    lookups: usize,
    filter: Option<Filter>,
}

/// The filters of a node's shards.
#[derive(Default)]
pub(super) struct ReceiptFilters(Mutex<HashMap<u16, ShardFilter>>);

impl ReceiptFilters {
    /// Counts a lookup, and returns whether the index certainly lacks the receipt.
    pub(super) fn rules_out(&self, shard: u16, hash: u128) -> bool {
        let mut shards = self.0.lock();
        let shard = shards.entry(shard).or_default();
        shard.lookups += 1;
        let filter = shard.filter.as_ref();
        filter.is_some_and(|filter| filter.unscanned.is_none() && !filter.bloom.may_have(hash))
    }

    /// Adds receipts that are about to be committed. The caller must hold the shard's writer lock
    /// until they are.
    pub(super) fn add(&self, shard: u16, hashes: impl Iterator<Item = u128>) {
        let filter = self.0.lock().get(&shard).and_then(|s| s.filter.clone());
        if let Some(filter) = filter {
            hashes.for_each(|hash| filter.bloom.add(hash));
        }
    }
}

impl Store {
    /// Frees a shard's filter. Lookups read the index until a new one is complete.
    pub fn drop_receipt_filter(&self, shard: u16) {
        self.receipt_filters.0.lock().remove(&shard);
    }

    /// Starts, continues, renews or drops a shard's filter. The caller must hold the shard's writer
    /// lock.
    pub(super) fn update_receipt_filter(&self, shard: u16) {
        let (lookups, current) = match self.receipt_filters.0.lock().get_mut(&shard) {
            Some(state) => (std::mem::take(&mut state.lookups), state.filter.clone()),
            None => return,
        };
        // On an error, drop the filter. Lookups then read the index, and report any damage
        // themselves.
        let next = self.next_filter(shard, lookups, current).ok().flatten();
        if let Some(state) = self.receipt_filters.0.lock().get_mut(&shard) {
            state.filter = next;
        }
    }

    fn next_filter(
        &self,
        shard: u16,
        lookups: usize,
        current: Option<Filter>,
    ) -> Result<Option<Filter>, HistoryError> {
        let mut filter = match current {
            _ if lookups < MIN_LOOKUPS_FOR_FILTER / 10 => return Ok(None),
            Some(filter) if !filter.bloom.is_full() => filter,
            None if lookups < MIN_LOOKUPS_FOR_FILTER => return Ok(None),
            // A full filter is replaced, which also clears the bits of expired days.
            full => {
                let all: usize =
                    self.day_keyspaces().iter().map(|(_, day)| day.approximate_row_count()).sum();
                if all > MAX_FILTERED_RECEIPTS {
                    return Ok(None);
                }
                // A filter that filled up during its initial scan was too small for this shard, so
                // size the next by its count.
                let at_least = full
                    .filter(|filter| filter.unscanned.is_some())
                    .map_or(0, |filter| filter.bloom.added.load(Relaxed));
                Filter::new(at_least.max(all / self.shards()?.len().max(1)))
            }
        };

        if let Some(from) = filter.unscanned {
            let days = Vec::from(self.day_keyspaces());
            let budget = MAX_RECEIPTS_PER_SCAN
                .min(lookups.saturating_mul(days.len() * RECEIPTS_SCANNED_PER_LOOKUP));
            let scan = || scan_into_filter(&days, shard, from, budget, &filter.bloom);
            filter.unscanned = self.faults.run_read("reading receipts", scan)?;
        }
        Ok(Some(filter))
    }
}

/// Adds up to `budget` of a shard's receipts to a filter, and returns where to continue if there
/// are more.
fn scan_into_filter(
    days: &[(u32, Space)],
    shard: u16,
    (first_day, first_hash): ScanCursor,
    mut budget: usize,
    bloom: &Bloom,
) -> fjall::Result<Option<ScanCursor>> {
    for (day, keyspace) in days.iter().filter(|(day, _)| *day >= first_day) {
        let low = if *day == first_day { first_hash } else { 0 };
        let mut rows = keyspace.range(receipt_key(shard, low)..=receipt_key(shard, u128::MAX));
        while let Some(key) = rows.next_key()? {
            let Some(hash) = key.last_chunk().copied().map(u128::from_be_bytes) else {
                continue;
            };
            if budget == 0 {
                return Ok(Some((*day, hash)));
            }
            budget -= 1;
            bloom.add(hash);
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests;
