//! Deletes an erased record's history, and redacts other customers' records.
//!
//! When the store writes an erasure decision, it adds a to-do note to the `marks` keyspace (`shard
//! u16 | 4 | customer hash u64 | check u64` -> log index). It deletes the record's earlier history
//! once the shard's history is complete up to that index. [`super::scrub`] removes the deleted rows
//! from the files.

use super::engine::Batch;
use super::index::{decode_unmatched_value, encode_unmatched_value, ended_key, evicted_key};
use super::scrub::{CUSTOMER_SPACES, Matcher};
use super::store::{pack, read_u64_be, record_key, unpack};
use super::{HistoryError, Record, Store};
use crate::record_id::RecordId;
use crate::shard::replica::mentions::ErasedRecords;
use prost::Message;
use sojourn_cluster::ring::shard_of;
use sojourn_proto::stored;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

const ERASURE_NOTE_TAG: u8 = 4;
/// The maximum number of rows to redact before releasing the writer lock, which blocks checkpoints.
const REDACTED_ROWS_PER_LOCK: usize = 2_000;
const ERROR_CONTEXT: &str = "deleting an erased customer's history";

fn note_prefix(shard: u16) -> [u8; 3] {
    let [high, low] = shard.to_be_bytes();
    [high, low, ERASURE_NOTE_TAG]
}

fn note_key(shard: u16, id: RecordId) -> Vec<u8> {
    let hash = id.hash.to_be_bytes();
    let check = id.check.to_be_bytes();
    [note_prefix(shard).as_slice(), &hash, &check].concat()
}

impl Record {
    /// The workspace and ID of the record that this decision belongs to.
    pub fn owner(&self) -> Option<(String, RecordId)> {
        let owner = stored::DecisionOwner::decode(self.bytes.as_ref()).ok()?;
        let id = RecordId::from_stored_key(&owner.workspace, owner.customer.as_ref());
        Some((owner.workspace, id))
    }
}

impl Store {
    pub(super) fn record_pending_erasure(
        &self,
        batch: &mut Batch,
        shard: u16,
        record: &str,
        index: u64,
    ) {
        if let Some(id) = RecordId::parse(record) {
            batch.insert(&self.marks, note_key(shard, id), index.to_be_bytes());
        }
    }

    /// Deletes the history of the records whose erasure has taken effect. Each erasure's to-do note
    /// is removed last, so a deletion that a crash interrupts is repeated.
    ///
    /// # Errors
    /// History cannot be read or written.
    pub fn delete_erased_customers(&self, shard: u16) -> Result<(), HistoryError> {
        let writer = self.writer(shard);
        let _writer = writer.lock();
        let mut erased = BTreeMap::new();
        self.for_each_value(
            || self.marks.prefix(note_prefix(shard)),
            |note, index| {
                if let Some(hash) = note.get(3..11)
                    && let Some(check) = note.get(11..)
                {
                    let hash = read_u64_be(hash);
                    let check = read_u64_be(check);
                    erased.insert(RecordId { hash, check }, read_u64_be(index));
                }
                Ok(())
            },
        )?;
        if erased.is_empty() {
            return Ok(());
        }

        let effective = self.history_mark(shard)?.map_or(0, |mark| mark.up_to);
        erased.retain(|_, index| *index <= effective);
        self.delete_unmatched(shard, &erased)?;
        for (id, index) in erased {
            let mut batch = self.db.batch();
            self.delete_record(&mut batch, shard, id, index)?;
            batch.remove(&self.marks, note_key(shard, id));
            self.faults.run_write(ERROR_CONTEXT, || batch.commit())?;
        }
        Ok(())
    }

    fn delete_record(
        &self,
        batch: &mut Batch,
        shard: u16,
        id: RecordId,
        index: u64,
    ) -> Result<(), HistoryError> {
        // Keep the records of any other customer with the same hash.
        self.rewrite_records_before(batch, shard, id.hash, index, |record| {
            Ok(record.owner().is_some_and(|(_, of)| of != id).then_some(record))
        })?;
        let first = (id.hash, 0, 0);
        let last = (id.hash, u64::MAX, u32::MAX);
        for (run, ended) in self.ended_executions(shard, first, last, usize::MAX, index)? {
            if RecordId::from_stored_key(&ended.workspace, ended.customer.as_ref()) == id {
                batch.remove(&self.ended, ended_key(shard, run));
            }
        }
        Ok(())
    }

    fn delete_unmatched(
        &self,
        shard: u16,
        erased: &BTreeMap<RecordId, u64>,
    ) -> Result<(), HistoryError> {
        let is_erased = |bytes: &bytes::Bytes| {
            stored::UnmatchedSignal::decode(bytes.clone()).is_ok_and(|signal| {
                let id = RecordId::from_stored_key(&signal.workspace, signal.customer.as_ref());
                erased.get(&id).is_some_and(|index| signal.index < *index)
            })
        };

        self.for_each_value(
            || self.unmatched.prefix(shard.to_be_bytes()),
            |key, value| {
                let (at, mut signals) =
                    decode_unmatched_value(value).map_err(|why| self.damage_error(why))?;
                let count = signals.len();
                signals.retain(|signal| !is_erased(signal));
                if signals.len() == count {
                    return Ok(());
                }

                let mut batch = self.db.batch();
                if signals.is_empty() {
                    batch.remove(&self.unmatched, key);
                } else {
                    batch.insert(&self.unmatched, key, encode_unmatched_value(at, signals));
                }
                self.faults.run_write(ERROR_CONTEXT, || batch.commit())
            },
        )
    }

    /// Removes erased customers from these shards' history, and then from the files. Blocks.
    ///
    /// The erasure of a workspace lists no records, so without `erased`, every deleted row is
    /// removed.
    ///
    /// # Errors
    /// A file cannot be written, the disk has too little room, or a backup or snapshot is still
    /// reading the old rows.
    pub fn purge(
        &self,
        shards: &[u16],
        shard_count: u16,
        erased: Option<&BTreeSet<RecordId>>,
        mentions: &ErasedRecords,
    ) -> Result<(), String> {
        for shard in shards {
            self.delete_erased_customers(*shard).map_err(|e| e.to_string())?;
            if !mentions.is_empty() {
                self.redact(*shard, mentions).map_err(|e| e.to_string())?;
            }
        }

        let Some(erased) = erased else {
            let any: Matcher<'_> = &|_| true;
            return self.scrub(&BTreeSet::new(), &CUSTOMER_SPACES.map(|name| (name, any)));
        };

        let is_theirs = |bytes: bytes::Bytes| {
            stored::UnmatchedSignal::decode(bytes).is_ok_and(|signal| {
                erased.contains(&RecordId::from_stored_key(
                    &signal.workspace,
                    signal.customer.as_ref(),
                ))
            })
        };
        let in_unmatched = |value: &[u8]| {
            decode_unmatched_value(value)
                .is_ok_and(|(_, signals)| signals.into_iter().any(is_theirs))
        };
        let mentions_them = |record: &Record| !matches!(mentions.redact(&record.bytes), Ok(None));
        let in_records =
            |value: &[u8]| unpack(value).is_ok_and(|all| all.iter().any(mentions_them));
        let in_evicted = |value: &[u8]| mentions.is_mentioned_in_packed_bucket(value);
        let mut matchers: Vec<(&str, Matcher<'_>)> = vec![("unmatched", &in_unmatched)];
        if !mentions.is_empty() {
            matchers.push(("records", &in_records));
            matchers.push(("away", &in_evicted));
        }

        // Scrub by key range on every shard, not only `shards`. The files may still hold deleted
        // rows of a shard that has moved to another node.
        let range = |id: &RecordId| evicted_key(shard_of(id.hash, shard_count).0, id.hash);
        self.scrub(&erased.iter().map(range).collect(), &matchers)
    }

    /// Rewrites the records of a shard that mention erased customers. It reads all of the shard's
    /// history, one key range at a time, and lets checkpoints through in between.
    fn redact(&self, shard: u16, mentions: &ErasedRecords) -> Result<(), HistoryError> {
        let writer = self.writer(shard);
        let mut from = Bound::Included(record_key(shard, 0, 0).to_vec());
        let to = Bound::Included(record_key(shard, u64::MAX, u64::MAX).to_vec());
        loop {
            let writing = writer.lock();
            let range = (from.clone(), to.clone());
            let mut rows = self
                .faults
                .run_read(ERROR_CONTEXT, || Ok(self.records.range::<Vec<u8>, _>(range)))?;
            for _ in 0..REDACTED_ROWS_PER_LOCK {
                let Some((key, value)) =
                    self.faults.run_read(ERROR_CONTEXT, || rows.next().transpose())?
                else {
                    return Ok(());
                };
                self.redact_row(&key, &value, mentions)?;
                from = Bound::Excluded(key.to_vec());
            }
            parking_lot::MutexGuard::unlock_fair(writing);
        }
    }

    fn redact_row(
        &self,
        key: &[u8],
        value: &[u8],
        mentions: &ErasedRecords,
    ) -> Result<(), HistoryError> {
        let mut records = unpack(value).map_err(|why| self.damage_error(why))?;
        let mut changed = false;
        for record in &mut records {
            let redacted = mentions.redact(&record.bytes);
            if let Some(bytes) = redacted.map_err(|e| self.damage_error(e.to_string()))? {
                record.bytes = bytes;
                changed = true;
            }
        }
        if !changed {
            return Ok(());
        }
        let mut batch = self.db.batch();
        batch.insert(&self.records, key, pack(&records));
        self.faults.run_write(ERROR_CONTEXT, || batch.commit())
    }
}
