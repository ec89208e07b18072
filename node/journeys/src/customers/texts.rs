//! Indexes the text of customers, so that a search unpacks only those that can match.

use crate::index::{self, Block, Table};
use memchr::memmem::Finder;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::customer::{Bucket, CustomerState, Slot};
use sojourn_engine::shard::indexes::IndexKey;
use sojourn_engine::shard::read::{self, ReadError};
use sojourn_journey::customer::Customer;
use std::ops::{Bound, Range, RangeInclusive};
use std::sync::Arc;
use std::time::Instant;

/// The texts of consecutive customers. They share one buffer, so that a single pass searches all of them.
#[derive(Default)]
pub(super) struct TextBlock {
    hashes: Vec<u64>,
    /// The texts, each followed by a line break.
    buffer: String,
    /// Where each row ends in the buffer, after its line break.
    ends: Vec<u32>,
    /// The hashes of customers whose text is left out. Their rows are empty, and a search has to read them.
    pub omitted: Vec<u64>,
}

impl TextBlock {
    fn push(&mut self, hash: u64, text: Option<&str>) {
        if text.is_none() {
            self.omitted.push(hash);
        }
        self.buffer.extend([text.unwrap_or_default(), "\n"]);
        self.ends.push(self.buffer.len() as u32);
        self.hashes.push(hash);
    }

    fn start(&self, row: usize) -> u32 {
        row.checked_sub(1).map_or(0, |before| self.ends[before])
    }

    /// Visits the number and text of each row in which a match begins. Only a needle with a line break can end in a
    /// later row.
    pub fn search<'a>(&'a self, needle: &Finder<'_>, mut visit: impl FnMut(usize, &'a str)) {
        let (mut row, mut from) = (0, 0);
        while from < self.buffer.len()
            && let Some(found) = needle.find(&self.buffer.as_bytes()[from..])
        {
            while self.ends[row] as usize <= from + found {
                row += 1;
            }
            from = self.ends[row] as usize;
            visit(row, &self.buffer[self.start(row) as usize..from - 1]);
        }
    }

    /// Whether no other row has this row's hash.
    pub fn is_alone(&self, row: usize) -> bool {
        let hash = self.hashes[row];
        (row == 0 || self.hashes[row - 1] != hash) && self.hashes.get(row + 1) != Some(&hash)
    }
}

impl Block for TextBlock {
    type Shared = ();

    fn hashes(&self) -> &[u64] {
        &self.hashes
    }

    fn copy_rows(&mut self, from: &TextBlock, rows: Range<usize>) {
        let hashes = &from.hashes[rows.clone()];
        let (start, end) = (from.start(rows.start), from.start(rows.end));
        let offset = self.buffer.len() as u32;
        self.hashes.extend_from_slice(hashes);
        let text = &from.buffer[start as usize..end as usize];
        self.buffer.push_str(text);
        let ends = from.ends[rows].iter();
        self.ends.extend(ends.map(|end| end - start + offset));
        let omitted = from.omitted.iter();
        let omitted = omitted.filter(|hash| hashes.binary_search(hash).is_ok());
        self.omitted.extend(omitted);
    }
}

/// What an index keeps.
#[derive(Clone, Copy)]
pub(super) struct Texts {
    pub name: &'static str,
    pub with_evicted: bool,
    pub text_of: fn(&Customer) -> Option<String>,
}

/// Queries an index of a workspace's customers. This blocks.
///
/// # Errors
/// A customer cannot be read.
pub(super) fn query<T>(
    shard: &Shard,
    workspace: &str,
    texts: Texts,
    until: Instant,
    query: impl FnOnce(&Table<TextBlock>) -> T,
) -> Result<T, ReadError> {
    let key = IndexKey {
        workspace: workspace.to_owned(),
        name: texts.name,
        is_personal: true,
    };
    let read = |hashes: RangeInclusive<u64>, block: &mut TextBlock, _: &mut ()| {
        let slots: Vec<(u64, Slot)> = {
            let state = shard.context.state.lock();
            let slots = state.buckets.iter_from(Bound::Included(*hashes.start()));
            let slots = slots.take_while(|(hash, _)| hashes.contains(*hash));
            slots.map(|(hash, slot)| (*hash, slot.clone())).collect()
        };
        for (hash, slot) in slots {
            if !texts.with_evicted && matches!(slot, Slot::Evicted(..)) {
                continue;
            }
            let bucket = open(shard, hash, &slot)?;
            for state in of(&bucket, workspace) {
                block.push(hash, (texts.text_of)(&state.customer).as_deref());
            }
        }
        Ok(())
    };
    index::query(shard, key, until, &read, query)
}

/// Reads the customers of a hash, without holding the shard's lock while they are unpacked.
///
/// # Errors
/// They cannot be read.
pub(super) fn bucket(shard: &Shard, hash: u64) -> Result<Arc<Bucket>, ReadError> {
    let slot = shard.context.state.lock().buckets.get(&hash).cloned();
    slot.map_or_else(|| Ok(Arc::default()), |slot| open(shard, hash, &slot))
}

fn open(shard: &Shard, hash: u64, slot: &Slot) -> Result<Arc<Bucket>, ReadError> {
    match slot.open()? {
        Some(bucket) => Ok(bucket),
        None => Ok(read::bucket(shard, hash)?.0),
    }
}

/// A workspace's customers in a bucket, without the records that only point to another.
pub(super) fn of<'a>(
    bucket: &'a Bucket,
    workspace: &'a str,
) -> impl Iterator<Item = &'a CustomerState> {
    let customers = bucket.iter().filter(|state| state.pointer().is_none());
    customers.filter(move |state| state.workspace == workspace)
}
