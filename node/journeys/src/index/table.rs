//! Stores an index's rows in the order of their customers' hashes.

use std::ops::Range;

/// A block with more rows is split. A change copies one block, so its cost doesn't depend on the
/// size of the table.
const MAX_ROWS_PER_BLOCK: usize = 512;

/// Consecutive rows of a table. They are stored by column, so that a query reads only the fields
/// that it needs.
pub(crate) trait Block: Default + Send + 'static {
    /// A row before it is added.
    type Entry;
    /// What the blocks of one table have in common.
    type Shared: Default + Send;

    /// The hash of each row's customer, in ascending order.
    fn hashes(&self) -> &[u64];

    /// The approximate size in memory.
    fn bytes(&self) -> usize;

    fn add(&mut self, hash: u64, entry: Self::Entry, shared: &mut Self::Shared);

    /// Appends rows of another block. The range has either all or none of the rows of each hash.
    fn copy_rows(&mut self, from: &Self, rows: Range<usize>);
}

/// Rows in the order of their hashes.
pub(crate) struct Table<B: Block> {
    /// No block is empty, and the rows of one hash are in the same block.
    pub blocks: Vec<B>,
    pub shared: B::Shared,
}

impl<B: Block> Default for Table<B> {
    fn default() -> Table<B> {
        Table { blocks: Vec::new(), shared: B::Shared::default() }
    }
}

impl<B: Block> Table<B> {
    pub fn bytes(&self) -> usize {
        self.blocks.iter().map(B::bytes).sum()
    }

    /// Replaces the rows of these hashes, and ignores the entries of any others. Both lists must be
    /// in ascending order.
    pub fn replace(&mut self, mut hashes: &[u64], entries: Vec<(u64, B::Entry)>) {
        let mut entries = entries.into_iter().peekable();
        let empty = B::default();
        while let Some(first) = hashes.first() {
            let begun = self.blocks.partition_point(|b| b.hashes()[0] <= *first);
            let at = begun.saturating_sub(1);
            let end = self.blocks.get(at + 1).map(|next| next.hashes()[0]);
            let inside = hashes.partition_point(|hash| end.is_none_or(|end| *hash < end));
            let old = self.blocks.get(at).unwrap_or(&empty);
            let mut new = B::default();
            let mut kept = 0;
            for &hash in &hashes[..inside] {
                new.copy_rows(old, kept..old.hashes().partition_point(|h| *h < hash));
                kept = old.hashes().partition_point(|h| *h <= hash);
                while let Some((of, entry)) = entries.next_if(|(of, _)| *of <= hash) {
                    if of == hash {
                        new.add(hash, entry, &mut self.shared);
                    }
                }
            }
            new.copy_rows(old, kept..old.hashes().len());
            let replaced = at..self.blocks.len().min(at + 1);
            self.blocks.splice(replaced, split(&new));
            hashes = &hashes[inside..];
        }
    }
}

/// Copies rows into blocks of similar size that have no spare capacity.
fn split<B: Block>(rows: &B) -> Vec<B> {
    let hashes = rows.hashes();
    let count = hashes.len().div_ceil(MAX_ROWS_PER_BLOCK);
    let size = hashes.len().div_ceil(count.max(1));
    let mut blocks = Vec::with_capacity(count);
    let mut start = 0;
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

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use xxhash_rust::xxh3::xxh3_64;

    impl Block for Vec<u64> {
        type Entry = ();
        type Shared = ();

        fn bytes(&self) -> usize {
            size_of_val(self.as_slice())
        }

        fn add(&mut self, hash: u64, _: (), _: &mut ()) {
            self.push(hash);
        }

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
            let changed: BTreeMap<u64, u64> =
                (0..customers).map(|n| (random(n) % 3_000, (random(n) >> 32) % rows)).collect();
            counts.extend(changed.clone());
            let hashes = Vec::from_iter(changed.keys().copied());
            let entries = changed.iter().flat_map(|(hash, n)| (0..*n).map(|_| (*hash, ())));
            table.replace(&hashes, entries.collect());
            let expected = counts.iter().flat_map(|(hash, n)| (0..*n).map(|_| *hash));
            assert_eq!(table.blocks.concat(), Vec::from_iter(expected));
            let mut sizes = table.blocks.iter().map(Vec::len);
            assert!(sizes.all(|size| (1..MAX_ROWS_PER_BLOCK + 9).contains(&size)));
            let mut neighbours = table.blocks.windows(2);
            assert!(neighbours.all(|two| two[0].last() < two[1].first()));
        }
    }
}
