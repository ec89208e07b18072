//! History that is buffered in memory until the next checkpoint.

use super::stream_index::StreamPosition;
use super::{Record, UnmatchedRows};
use crate::hashing::HashMap;
use crate::shard::replica::trim::HistoryTrim;
use bytes::{Buf, Bytes};
use sojourn_journey::data::time::Time;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// The approximate memory that a buffered record needs besides its bytes.
const RECORD_OVERHEAD_BYTES: u64 = 160;

/// A record's log index, and its position within that entry.
pub type RecordPosition = (u64, u32);

/// Receipts by id hash.
pub type Receipts = HashMap<u128, RecordPosition>;

/// The key of an ended execution: its customer hash, the hash of its journey and instance key, and
/// its run.
pub type RunKey = (u64, u64, u32);

/// An encoded index row, and the log position of its decision.
#[derive(Clone, Debug)]
pub struct IndexRow {
    pub index: u64,
    /// The decision's position within the log entry.
    pub sub: u32,
    pub bytes: Bytes,
}

/// The history between two checkpoints.
#[derive(Default)]
pub struct Batch {
    /// Records by customer hash, in log order.
    pub records: BTreeMap<u64, Vec<Record>>,
    pub receipts: Receipts,
    /// Executions that ended and left memory.
    pub ended: BTreeMap<RunKey, Bytes>,
    /// Evicted customers by hash; `None` if they have been reloaded.
    pub evicted: BTreeMap<u64, Option<Arc<[u8]>>>,
    /// Signals that matched no transition, in log order.
    pub unmatched: Vec<UnmatchedRows>,
    /// The times of the decisions that event streams read, by workspace hash and position.
    streamed: BTreeMap<(u64, StreamPosition), Time>,
    /// The log index of each erasure, by customer hash. Earlier history is hidden until it has been
    /// deleted.
    erased: BTreeMap<u64, u64>,
    /// The log index at which a customer's history passed the retention period, by customer hash.
    expired: BTreeMap<u64, u64>,
    /// The history that has expired by age, by customer hash. Reads hide it until it has been
    /// deleted.
    trims: BTreeMap<u64, Arc<HistoryTrim>>,
    bytes: u64,
}

/// The history of one shard that is not in the store yet.
#[derive(Default)]
pub struct HistoryBuffer {
    current: Batch,
    /// The batch that a checkpoint is writing. Queries read it until the write completes.
    in_checkpoint: Option<Arc<Batch>>,
}

impl HistoryBuffer {
    /// Adds one applied decision.
    pub fn push(&mut self, customer: u64, record: Record, receipt: Option<u128>) {
        self.current.bytes += record.bytes.len() as u64 + RECORD_OVERHEAD_BYTES;
        if let Some(hash) = receipt {
            self.current.receipts.entry(hash).or_insert((record.index, record.sub));
        }
        // Most customers have one record between two checkpoints, and a first push would make room
        // for four.
        self.current.records.entry(customer).or_insert_with(|| Vec::with_capacity(1)).push(record);
    }

    /// Notes a decision that event streams read.
    pub fn add_stream_entry(&mut self, workspace: u64, position: StreamPosition, at: Time) {
        self.current.streamed.insert((workspace, position), at);
    }

    /// Lists the decisions that event streams read, from a position on. At least the first `limit`
    /// are included.
    pub fn stream_entries(
        &self,
        workspace: u64,
        from: StreamPosition,
        limit: usize,
    ) -> BTreeMap<StreamPosition, Time> {
        let of = |batch: &Batch| -> Option<Vec<(StreamPosition, Time)>> {
            let last = (u64::MAX, u64::MAX);
            let range = batch.streamed.range((workspace, from)..=(workspace, last));
            Some(range.take(limit).map(|(key, at)| (key.1, *at)).collect())
        };
        self.map_batches(of).flatten().collect()
    }

    /// Adds a receipt that has no decision of its own.
    pub fn add_receipt(&mut self, hash: u128, position: RecordPosition) {
        self.current.receipts.entry(hash).or_insert(position);
    }

    /// Notes that a customer was erased at a log index.
    pub fn record_erasure(&mut self, customer: u64, index: u64) {
        self.current.erased.insert(customer, index);
    }

    /// The log index before which a customer's history must not be read, or 0.
    pub fn erased_before(&self, customer: u64) -> u64 {
        let indexes = self.map_batches(|batch| batch.erased.get(&customer).copied());
        indexes.max().unwrap_or(0)
    }

    /// Notes that a customer's history passed the retention period at a log index.
    pub fn record_expiry(&mut self, customer: u64, index: u64) {
        let known = self.current.expired.entry(customer).or_default();
        *known = index.max(*known);
    }

    /// Notes that part of a customer's history has expired by age.
    pub(crate) fn record_trim(&mut self, customer: u64, trim: HistoryTrim) {
        self.record_expiry(customer, trim.before.saturating_sub(1));
        self.current.trims.insert(customer, Arc::new(trim));
    }

    /// The customer's latest expiry by age.
    pub(crate) fn latest_history_trim(&self, customer: u64) -> Option<Arc<HistoryTrim>> {
        self.map_batches(|batch| batch.trims.get(&customer).cloned()).last()
    }

    /// The log index before which history is about to be deleted, for the erased and expired
    /// customers in a range.
    pub fn deletions(&self, customers: &RangeInclusive<u64>) -> BTreeMap<u64, u64> {
        let mut found = BTreeMap::new();
        for batch in std::iter::once(&self.current).chain(self.in_checkpoint.as_deref()) {
            let erased = batch.erased.range(customers.clone());
            for (customer, index) in erased.chain(batch.expired.range(customers.clone())) {
                let newest: &mut u64 = found.entry(*customer).or_default();
                *newest = (*newest).max(*index);
            }
        }
        found
    }

    /// Adds an execution that ended and left memory.
    pub fn add_ended_execution(&mut self, key: RunKey, bytes: Bytes) {
        self.current.bytes += bytes.len() as u64 + RECORD_OVERHEAD_BYTES;
        self.current.ended.insert(key, bytes);
    }

    /// Records an eviction or, with `None`, a reload.
    pub fn set_evicted(&mut self, customer: u64, packed: Option<Arc<[u8]>>) {
        self.current.bytes += packed.as_ref().map_or(0, |p| p.len() as u64) + RECORD_OVERHEAD_BYTES;
        self.current.evicted.insert(customer, packed);
    }

    /// Adds a signal that matched no transition.
    pub fn add_unmatched(&mut self, rows: UnmatchedRows) {
        self.current.bytes += rows.bytes + RECORD_OVERHEAD_BYTES;
        self.current.unmatched.push(rows);
    }

    /// The buffered bytes, including those of an unfinished checkpoint.
    pub fn bytes(&self) -> u64 {
        self.current.bytes + self.in_checkpoint.as_ref().map_or(0, |t| t.bytes)
    }

    /// Takes all buffered history for a checkpoint, including that of an earlier one that failed.
    pub fn take_for_checkpoint(&mut self) -> Arc<Batch> {
        let mut batch = std::mem::take(&mut self.current);
        if let Some(old) = self.in_checkpoint.take() {
            for (customer, records) in &old.records {
                let mut all = records.clone();
                all.append(&mut batch.records.remove(customer).unwrap_or_default());
                batch.records.insert(*customer, all);
            }
            for (key, bytes) in &old.ended {
                batch.ended.entry(*key).or_insert_with(|| bytes.clone());
            }
            for (hash, place) in &old.receipts {
                batch.receipts.insert(*hash, *place);
            }
            for (customer, packed) in &old.evicted {
                batch.evicted.entry(*customer).or_insert_with(|| packed.clone());
            }
            for (customer, index) in &old.erased {
                batch.erased.entry(*customer).or_insert(*index);
            }
            for (customer, index) in &old.expired {
                batch.expired.entry(*customer).or_insert(*index);
            }
            for (customer, trim) in &old.trims {
                batch.trims.entry(*customer).or_insert_with(|| trim.clone());
            }
            batch.streamed.extend(&old.streamed);
            let newer = std::mem::replace(&mut batch.unmatched, old.unmatched.clone());
            batch.unmatched.extend(newer);
            batch.bytes += old.bytes;
        }

        let taken = Arc::new(batch);
        self.in_checkpoint = Some(taken.clone());
        taken
    }

    /// Drops the checkpoint's batch once it is durable.
    pub fn on_checkpoint_written(&mut self) {
        self.in_checkpoint = None;
    }

    /// The position of a signal's record, if it is buffered.
    pub fn receipt(&self, hash: u128) -> Option<RecordPosition> {
        self.in_checkpoint
            .as_ref()
            .and_then(|t| t.receipts.get(&hash))
            .or_else(|| self.current.receipts.get(&hash))
            .copied()
    }

    /// A customer's buffered records, in log order.
    pub fn records(&self, customer: u64) -> Vec<Record> {
        let of = |batch: &Batch| batch.records.get(&customer).cloned();
        self.map_batches(of).flatten().collect()
    }

    /// The buffered ended executions in a range of keys.
    pub fn ended_executions(&self, from: RunKey, to: RunKey) -> BTreeMap<RunKey, Bytes> {
        let of = |batch: &Batch| -> Option<Vec<(RunKey, Bytes)>> {
            let range = batch.ended.range(from..=to);
            Some(range.map(|(key, bytes)| (*key, bytes.clone())).collect())
        };
        self.map_batches(of).flatten().collect()
    }

    /// The evicted customers of a hash, if they are still buffered.
    pub fn evicted_bucket(&self, customer: u64) -> Option<Arc<[u8]>> {
        let newest = self.map_batches(|batch| batch.evicted.get(&customer).cloned()).last();
        newest.flatten()
    }

    /// The buffered unmatched signals before a log position, newest first. Returns `at_most` of
    /// them, plus any that share the last one's position.
    pub fn unmatched_before(&self, before: (u64, u32), at_most: usize) -> Vec<IndexRow> {
        let taken = self.in_checkpoint.as_deref();
        let all = std::iter::once(&self.current).chain(taken).flat_map(|batch| {
            let older = batch.unmatched.partition_point(|n| (n.index, n.sub) < before);
            batch.unmatched[..older].iter().rev()
        });
        let mut found: Vec<IndexRow> = Vec::new();
        for rows in all {
            let index = rows.index;
            let sub = rows.sub;
            let last = found.last().map(|n| (n.index, n.sub));
            if found.len() >= at_most && last != Some((index, sub)) {
                break;
            }
            let start = found.len();
            for mut row in rows.rows() {
                let bytes = row.copy_to_bytes(row.remaining());
                found.push(IndexRow { index, sub, bytes });
            }
            found[start..].reverse();
        }
        found
    }

    /// Applies `f` to the batch that is being checkpointed, if any, and then to the current one.
    fn map_batches<T>(&self, f: impl Fn(&Batch) -> Option<T>) -> impl Iterator<Item = T> {
        self.in_checkpoint.as_ref().and_then(|taken| f(taken)).into_iter().chain(f(&self.current))
    }
}
