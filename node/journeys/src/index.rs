//! In-memory indexes of a shard's customers, so that counting, sorting and searching don't unpack all of them.
//!
//! The first query builds an index, and later ones read only the customers that the shard's journal lists as changed. An
//! index that nobody uses is dropped.

use crate::limits::INDEX_IDLE;
use parking_lot::{Mutex, MutexGuard};
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::indexes::IndexKey;
use sojourn_engine::shard::journal::Cursor;
use sojourn_engine::shard::read::ReadError;
use sojourn_engine::shard::state::Shared;
use std::ops::{Bound, Range, RangeInclusive};
use std::sync::Arc;
use std::time::Instant;

/// The hashes that are read between two checks of the deadline.
const BATCH: usize = 512;
/// A block with more rows is split. A change copies one block, so its cost doesn't depend on the size of the table.
const BLOCK_ROWS: usize = 1_024;

/// Consecutive rows of a table. They are stored by column, so that a query reads only the fields that it needs.
pub(crate) trait Block: Default + Send + 'static {
    /// What the blocks of one table have in common.
    type Shared: Default + Send;

    /// The hash of each row's customer, in ascending order.
    fn hashes(&self) -> &[u64];

    /// Appends rows of another block. The range has either all or none of the rows of each hash.
    fn copy_rows(&mut self, from: &Self, rows: Range<usize>);
}

/// Rows in the order of their hashes.
pub(crate) struct Table<B: Block> {
    /// No block is empty, and the rows of one hash are in the same block.
    pub blocks: Vec<B>,
    pub shared: B::Shared,
    /// If time ran out, the first hash that may lack rows. The rows that are present are current.
    pub unread: Option<u64>,
}

impl<B: Block> Default for Table<B> {
    fn default() -> Table<B> {
        Table {
            blocks: Vec::new(),
            shared: B::Shared::default(),
            unread: None,
        }
    }
}

/// Appends the rows of a range of hashes.
type Read<'a, B> =
    &'a dyn Fn(RangeInclusive<u64>, &mut B, &mut <B as Block>::Shared) -> Result<(), ReadError>;

impl<B: Block> Table<B> {
    /// Appends rows whose hashes follow all those in the table.
    pub fn push(&mut self, rows: &B) {
        self.blocks.extend(split(rows));
    }

    /// Replaces the rows of these hashes, which must be in ascending order.
    fn replace(&mut self, mut hashes: &[u64], read: Read<'_, B>) -> Result<(), ReadError> {
        let empty = B::default();
        while let Some(first) = hashes.first() {
            let begun = self.blocks.partition_point(|b| b.hashes()[0] <= *first);
            let at = begun.saturating_sub(1);
            let end = self.blocks.get(at + 1).map(|next| next.hashes()[0]);
            let inside = hashes.partition_point(|hash| end.is_none_or(|end| *hash < end));
            let old = self.blocks.get(at).unwrap_or(&empty);
            let (mut new, mut kept) = (B::default(), 0);
            for &hash in &hashes[..inside] {
                new.copy_rows(old, kept..old.hashes().partition_point(|h| *h < hash));
                kept = old.hashes().partition_point(|h| *h <= hash);
                read(hash..=hash, &mut new, &mut self.shared)?;
            }
            new.copy_rows(old, kept..old.hashes().len());
            let replaced = at..self.blocks.len().min(at + 1);
            self.blocks.splice(replaced, split(&new));
            hashes = &hashes[inside..];
        }
        Ok(())
    }
}

/// Copies rows into blocks of similar size that have no spare capacity.
fn split<B: Block>(rows: &B) -> Vec<B> {
    let hashes = rows.hashes();
    let count = hashes.len().div_ceil(BLOCK_ROWS);
    let size = hashes.len().div_ceil(count.max(1));
    let (mut blocks, mut start) = (Vec::with_capacity(count), 0);
    while start < hashes.len() {
        let last = hashes[hashes.len().min(start + size) - 1];
        let end = hashes.partition_point(|hash| *hash <= last);
        let mut block = B::default();
        block.copy_rows(rows, start..end);
        blocks.push(block);
        start = end;
    }
    blocks
}

struct Index<B: Block> {
    table: Table<B>,
    cursor: Option<Cursor>,
    /// Where the first pass continues, unless it has finished.
    next: Option<u64>,
    /// Changed hashes that have not been read again, in ascending order.
    stale: Vec<u64>,
}

impl<B: Block> Default for Index<B> {
    fn default() -> Index<B> {
        Index {
            table: Table::default(),
            cursor: None,
            next: Some(0),
            stale: Vec::new(),
        }
    }
}

impl<B: Block> Index<B> {
    /// Notes which customers have changed since the last call.
    fn invalidate(&mut self, shard: &Shard, workspace: &str) {
        let (cursor, changed) = {
            let mut state = shard.context.state.lock();
            state.journals.changes(workspace, self.cursor)
        };
        match changed {
            None => *self = Index::default(),
            Some(mut changed) => {
                changed.retain(|hash| self.next.is_none_or(|next| *hash < next));
                self.stale.append(&mut changed);
                self.stale.sort_unstable();
                self.stale.dedup();
            }
        }
        self.cursor = Some(cursor);
    }

    /// Reads one batch of what is missing. After a failure, the whole batch still counts as missing.
    fn advance(&mut self, shard: &Shard, read: Read<'_, B>) -> Result<(), ReadError> {
        if !self.stale.is_empty() {
            let count = BATCH.min(self.stale.len());
            self.table.replace(&self.stale[..count], read)?;
            self.stale.drain(..count);
        } else if let Some(first) = self.next {
            let hashes = hashes_from(shard, first, BATCH);
            let last = hashes.get(BATCH - 1).copied().unwrap_or(u64::MAX);
            let mut rows = B::default();
            read(first..=last, &mut rows, &mut self.table.shared)?;
            self.table.push(&rows);
            self.next = last.checked_add(1);
        }
        Ok(())
    }

    fn unread(&self) -> Option<u64> {
        self.stale.first().copied().or(self.next)
    }
}

/// Brings an index up to date, as far as `until` allows, and queries it. This blocks.
///
/// # Errors
/// A customer cannot be read.
pub(crate) fn query<B: Block, T>(
    shard: &Shard,
    key: IndexKey,
    until: Instant,
    read: Read<'_, B>,
    query: impl FnOnce(&Table<B>) -> T,
) -> Result<T, ReadError> {
    let state = &shard.context.state;
    let (shared, is_new) = state.lock().indexes.open::<Mutex<Index<B>>>(&key);
    if is_new {
        expire_later(state, key.clone(), &shared);
    }
    let mut index = shared.lock();
    index.invalidate(shard, &key.workspace);
    while index.unread().is_some() {
        index.advance(shard, read)?;
        if Instant::now() >= until {
            break;
        }
        // Concurrent queries take turns at the same work, and each can stop at its own deadline.
        MutexGuard::bump(&mut index);
    }
    let index = &mut *index;
    // The query must not see outdated rows that there was no time to read again.
    index.table.replace(&index.stale, &|_, _, _| Ok(()))?;
    index.table.unread = index.unread();
    Ok(query(&index.table))
}

fn expire_later<T: Send + Sync + 'static>(state: &Shared, key: IndexKey, index: &Arc<T>) {
    let (state, index) = (Arc::downgrade(state), Arc::downgrade(index));
    let due = move || {
        let state = state.upgrade().filter(|_| index.strong_count() > 0)?;
        let mut state = state.lock();
        let due = state.indexes.used_at(&key)? + INDEX_IDLE;
        if due > tokio::time::Instant::now() {
            return Some(due);
        }
        let _unused = state.indexes.remove(&key);
        drop(state);
        None
    };
    tokio::spawn(async move {
        while let Some(due) = due() {
            tokio::time::sleep_until(due).await;
        }
    });
}

/// A shard's next hashes, from `first` on.
pub(crate) fn hashes_from(shard: &Shard, first: u64, count: usize) -> Vec<u64> {
    let state = shard.context.state.lock();
    let slots = state.buckets.iter_from(Bound::Included(first));
    slots.take(count).map(|(hash, _)| *hash).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use xxhash_rust::xxh3::xxh3_64;

    impl Block for Vec<u64> {
        type Shared = ();

        fn hashes(&self) -> &[u64] {
            self
        }

        fn copy_rows(&mut self, from: &Self, rows: Range<usize>) {
            self.extend_from_slice(&from[rows]);
        }
    }

    #[test]
    fn a_table_keeps_its_rows_in_order_as_blocks_split_and_disappear() {
        let mut table = Table::<Vec<u64>>::default();
        let mut counts = BTreeMap::new();
        // Each round changes this many customers, and gives each fewer than this many rows.
        let rounds = [(1, 2), (4_000, 4), (7, 9), (900, 3), (60_000, 1), (50, 3)];
        for (customers, rows) in rounds {
            let random = |n: u64| xxh3_64(&(n * 100_003 + customers).to_le_bytes());
            let changed = (0..customers).map(|n| (random(n) % 3_000, (random(n) >> 32) % rows));
            let changed: BTreeMap<u64, u64> = changed.collect();
            counts.extend(changed.clone());
            let hashes = Vec::from_iter(changed.keys().copied());
            let read: Read<'_, Vec<u64>> = &|range, block, _| {
                block.extend((0..changed[range.start()]).map(|_| *range.start()));
                Ok(())
            };
            assert!(table.replace(&hashes, read).is_ok());
            let expected = counts.iter().flat_map(|(hash, n)| (0..*n).map(|_| *hash));
            assert_eq!(table.blocks.concat(), Vec::from_iter(expected));
            let mut sizes = table.blocks.iter().map(Vec::len);
            assert!(sizes.all(|size| (1..BLOCK_ROWS + 9).contains(&size)));
            let mut neighbours = table.blocks.windows(2);
            assert!(neighbours.all(|two| two[0].last() < two[1].first()));
        }
    }
}
