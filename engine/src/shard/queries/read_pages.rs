//! Reads a shard's customers in pages while signals continue to arrive.
//!
//! A reader walks the customers in hash order, a batch at a time, and also rereads those that the
//! journal lists as changed. Once both are exhausted in the same batch, its copy is exact at that
//! log position. It can later continue from its cursor, and then reads only the changes.

use crate::history::Record;
use crate::history::scan::Scan;
use crate::limits::TRACE_PAGE_BYTES;
use crate::shard::queries::read::{ReadError, Replica};
use crate::shard::replica::customer::{Slot, packed_chain_hash};
use crate::shard::replica::trim::HistoryTrim;
use bytes::Bytes;
use sojourn_journey::data::time::Time;
use sojourn_proto::v1;
use std::collections::{BTreeMap, HashSet};
use std::ops::Bound;
use std::sync::Arc;
use std::time::Instant;

/// The maximum number of unread customers, and of changed customers, to copy each time the shard's
/// lock is held.
const CUSTOMERS_PER_LOCK: usize = 512;
/// A smaller page copies fewer unread customers at a time, but at least this many.
const MIN_UNREAD_CUSTOMERS_PER_LOCK: usize = 32;

/// One page of results, by customer hash.
pub(crate) struct Page<T> {
    pub records: BTreeMap<u64, T>,
    /// The page's log position and cursor.
    pub header: v1::ShardTraces,
}

/// A snapshot of one bucket and its buffered history, copied under the shard's lock.
pub(crate) struct BucketSnapshot {
    pub hash: u64,
    pub slot: Slot,
    /// Evicted customers that have been prefetched, or have not reached the history store yet.
    waiting: Option<Bytes>,
    /// Decisions that have not reached the history store yet.
    recent: Vec<Record>,
    erased_before: u64,
    trim: Option<Arc<HistoryTrim>>,
    /// Where to continue if the page is full before this slot.
    before: v1::TraceCursor,
}

/// The context for reading one batch of customers.
pub(crate) struct BatchReader<'a> {
    /// The log index at which the batch was taken.
    applied: u64,
    /// The names of the signal types in traces, numbered from 1.
    pub types: &'a [String],
    /// The history scan. It starts after the batch was taken, so a checkpoint in between can only
    /// repeat a record, never hide one.
    history: Scan<'a>,
}

impl BatchReader<'_> {
    /// Visits the encoded decisions of a hash in log order. It may skip the history before `since`.
    pub fn visit_decisions(
        &mut self,
        taken: &BucketSnapshot,
        since: Option<Time>,
        mut visit: impl FnMut(&[u8]) -> Result<(), ReadError>,
    ) -> Result<(), ReadError> {
        let indexes = taken.erased_before..=self.applied;
        let mut last = None;
        let mut once = |position: (u64, u32), decision: &[u8]| -> Result<(), ReadError> {
            if !indexes.contains(&position.0) || Some(position) <= last {
                return Ok(());
            }
            last = Some(position);
            match taken.trim.as_ref().filter(|trim| position.0 < trim.before) {
                Some(trim) => trim
                    .trim_encoded_decision(Bytes::copy_from_slice(decision))?
                    .map_or(Ok(()), |rest| visit(&rest)),
                None => visit(decision),
            }
        };
        self.history
            .visit_records(taken.hash, since, |record| once(record.position, record.decision))?;
        let mut recent = taken.recent.iter();
        recent.try_for_each(|record| once((record.index, record.sub), &record.bytes))
    }
}

impl BucketSnapshot {
    /// Returns the packed customers of an evicted slot.
    pub fn read_evicted(&self, replica: &impl Replica, chain: u64) -> Result<Bytes, ReadError> {
        let stored = match &self.waiting {
            Some(packed) => Some(packed.clone()),
            None => replica.history().evicted_bucket(replica.shard(), self.hash)?,
        };
        match stored {
            Some(packed) if packed_chain_hash(&packed)? == chain => Ok(packed),
            _ => Err(ReadError::Lost { hash: self.hash }),
        }
    }

    fn was_reloaded(&self, replica: &impl Replica) -> bool {
        let state = replica.state().lock();
        match (&self.slot, state.buckets.get(&self.hash)) {
            (Slot::Evicted(then, _), Some(Slot::Evicted(now, _))) => then != now,
            (then, _) => matches!(then, Slot::Evicted(..)),
        }
    }
}

/// Reads one page, which ends when it is full or at `until`. Without `until`, reads all customers.
/// `read` returns the record of a hash and its size.
pub(crate) fn page<T>(
    replica: &impl Replica,
    request: &v1::TracesRequest,
    until: Option<Instant>,
    mut read: impl FnMut(&BucketSnapshot, &mut BatchReader<'_>) -> Result<Option<(T, usize)>, ReadError>,
) -> Result<Page<T>, ReadError> {
    let shard = u32::from(replica.shard());
    let paging = request.paging.as_ref();
    let mut page = v1::TracePage {
        cursor: paging.and_then(|paging| paging.cursors.get(&shard).copied()),
        ..Default::default()
    };
    let page_bytes = match paging.map_or(0, |paging| paging.page_bytes as usize) {
        0 => TRACE_PAGE_BYTES,
        requested => requested.min(TRACE_PAGE_BYTES),
    };
    let max_unread =
        (CUSTOMERS_PER_LOCK * page_bytes / TRACE_PAGE_BYTES).max(MIN_UNREAD_CUSTOMERS_PER_LOCK);

    let mut records = BTreeMap::new();
    let mut types = Vec::new();
    let mut bytes = 0;

    let last_batch = loop {
        let workspace = &request.workspace;
        let mut batch = take_batch(replica, workspace, page.cursor, max_unread, &mut types);
        if batch.restarted {
            records.clear();
            page.replaced.clear();
            page.first = true;
        }
        for hash in &batch.changed {
            records.remove(hash);
        }
        page.replaced.append(&mut batch.changed);
        page.cursor = Some(batch.cursor);
        page.last = batch.is_last;

        prefetch_evicted(replica, &mut batch.slots);
        let mut pass = BatchReader {
            applied: batch.applied,
            types: &types,
            history: replica.history().scan(replica.shard()),
        };
        for taken in std::mem::take(&mut batch.slots) {
            if until.is_some() && bytes >= page_bytes {
                page.cursor = Some(taken.before);
                page.last = false;
                break;
            }
            match read(&taken, &mut pass) {
                Ok(None) => {}
                Ok(Some((record, size))) => {
                    bytes += size;
                    records.insert(taken.hash, record);
                }
                // The customer was reloaded from disk after the batch was copied. The journal lists
                // that change, so a later batch reads them.
                Err(ReadError::Lost { .. }) if taken.was_reloaded(replica) => page.last = false,
                Err(error) => return Err(error),
            }
        }

        let is_full = |until| bytes >= page_bytes || Instant::now() >= until;
        if page.last || until.is_some_and(is_full) {
            break batch;
        }
    };

    let header = v1::ShardTraces {
        position: Some(v1::Position { shard, index: last_batch.applied }),
        page: until.map(|_| page),
        ..Default::default()
    };
    Ok(Page { records, header })
}

/// Reads a batch's consecutive evicted customers as one range, which is much cheaper than a lookup
/// for each.
fn prefetch_evicted(replica: &impl Replica, slots: &mut [BucketSnapshot]) {
    // Skip the changed customers at the start of the batch, whose hashes are not consecutive.
    let start = slots.partition_point(|taken| taken.before.next != Some(taken.hash));
    let unread = &mut slots[start..];
    let stored = super::scan::prefetch_evicted(
        replica,
        unread.iter().map(|taken| (taken.hash, &taken.slot)),
    );
    for (hash, packed) in stored {
        if let Ok(at) = unread.binary_search_by_key(&hash, |taken| taken.hash) {
            unread[at].waiting.get_or_insert(packed);
        }
    }
}

/// The slots that were copied while the shard's lock was held once.
struct SlotBatch {
    applied: u64,
    cursor: v1::TraceCursor,
    /// The previous cursor was missing or invalid.
    restarted: bool,
    is_last: bool,
    changed: Vec<u64>,
    slots: Vec<BucketSnapshot>,
}

/// Copies the next changed and unread slots, and appends any new signal type names to `types`.
fn take_batch(
    replica: &impl Replica,
    workspace: &str,
    cursor: Option<v1::TraceCursor>,
    max_unread: usize,
    types: &mut Vec<String>,
) -> SlotBatch {
    let mut state = replica.state().lock();
    let journal = state.journals.open(workspace);
    let resumed = cursor.filter(|c| c.journal == journal.id).and_then(|c| {
        let changed: Vec<(u64, u64)> =
            (c.changes..).zip(journal.entries_after(c.changes)?.take(CUSTOMERS_PER_LOCK)).collect();
        let changes = c.changes + changed.len() as u64;
        Some((v1::TraceCursor { changes, ..c }, changed))
    });
    let restarted = resumed.is_none();
    let start = v1::TraceCursor { journal: journal.id, changes: journal.end(), next: Some(0) };
    let (mut cursor, mut changed) = resumed.unwrap_or((start, Vec::new()));
    let has_all_changes = cursor.changes == journal.end();

    let mut seen = HashSet::new();
    changed.retain(|(_, hash)| cursor.next.is_none_or(|next| *hash < next) && seen.insert(*hash));

    let take = |hash: u64, slot: &Slot, before| BucketSnapshot {
        hash,
        slot: slot.clone(),
        waiting: match slot {
            Slot::Evicted(..) => state.history_buffer.evicted_bucket(hash).map(Bytes::from_owner),
            Slot::Awake(_) | Slot::Packed(_) => None,
        },
        recent: state.history_buffer.records(hash),
        erased_before: state.history_buffer.erased_before(hash),
        trim: state.history_buffer.latest_history_trim(hash),
        before,
    };
    let present = changed.iter().filter_map(|&(changes, hash)| {
        let before = v1::TraceCursor { changes, ..cursor };
        Some(take(hash, state.buckets.get(&hash)?, before))
    });
    let mut slots: Vec<BucketSnapshot> = present.collect();
    if let Some(next) = cursor.next {
        let mut unread = state.buckets.iter_from(Bound::Included(next));
        slots.extend(unread.by_ref().take(max_unread).map(|(&hash, slot)| {
            let next = Some(hash);
            take(hash, slot, v1::TraceCursor { next, ..cursor })
        }));
        cursor.next = unread.next().map(|(hash, _)| *hash);
    }

    // Types are only ever appended, but a restarted scan may be reading another replica's state, so
    // reload them.
    if restarted {
        types.clear();
    }
    let added = state.traces.types().iter().skip(types.len());
    types.extend(added.cloned());

    SlotBatch {
        applied: state.applied,
        cursor,
        restarted,
        is_last: has_all_changes && cursor.next.is_none(),
        changed: changed.into_iter().map(|(_, hash)| hash).collect(),
        slots,
    }
}
