//! Deletes a customer's history up to the decision that expired it, or the part that has [expired
//! by age](crate::expiry).
//!
//! That decision is an ordinary record, so it also reaches lagging replicas and backups. When a
//! store writes it, the store adds a to-do note to the `marks` keyspace (`shard u16 | 3 | customer
//! hash u64 | 1 if by age` -> log index). It deletes the expired records once the shard's history
//! is complete up to that index.

use super::engine::Batch;
use super::index::ended_key;
use super::store::{pack, read_u64_be, record_key, unpack};
use super::{HistoryError, Record, Store};
use crate::shard::replica::trim::HistoryTrim;
use prost::Message;
use sojourn_proto::stored;
use std::collections::BTreeMap;

const EXPIRY_NOTE_TAG: u8 = 3;

impl Record {
    /// Whether this decision expires all of its customer's earlier history.
    pub fn is_expiry(&self) -> bool {
        self.deletion_cause().leave.is_some_and(|leave| leave.expires)
    }

    /// Whether this decision expires the older part of its customer's history.
    pub(crate) fn expires_by_age(&self) -> bool {
        self.deletion_cause().leave.is_some_and(|leave| leave.by_age)
    }

    /// Whether this decision orders a [purge](super::purge).
    pub(super) fn orders_purge(&self) -> bool {
        self.deletion_fields().counted.is_some_and(|counted| counted.purge.is_some())
    }

    fn deletion_cause(&self) -> stored::CauseExpiry {
        self.deletion_fields().cause.unwrap_or_default()
    }

    /// Decodes only the fields that mark an expiry, an erasure or a purge.
    fn deletion_fields(&self) -> stored::DecisionExpiry {
        stored::DecisionExpiry::decode(self.bytes.as_ref()).unwrap_or_default()
    }
}

pub(super) fn note_prefix(shard: u16) -> [u8; 3] {
    let [high, low] = shard.to_be_bytes();
    [high, low, EXPIRY_NOTE_TAG]
}

impl Store {
    /// Adds one customer's records to a batch. If any is an expiry, erasure or purge, also adds a
    /// note to carry it out.
    pub(super) fn put_records(
        &self,
        batch: &mut Batch,
        shard: u16,
        customer: u64,
        records: &[Record],
    ) {
        if let Some(first) = records.first() {
            batch.insert(&self.records, record_key(shard, customer, first.index), pack(records));
        }
        self.add_stream_entries(batch, shard, customer, records);
        self.detect_time_repairs(shard, records);

        let mut expiries = BTreeMap::new();
        let mut erasures = BTreeMap::new();
        let mut last_purge = None;
        for record in records {
            let stored::DecisionExpiry { cause, counted } = record.deletion_fields();
            if counted.is_some_and(|counted| counted.purge.is_some()) {
                last_purge = Some(record.index);
            }
            let cause = cause.unwrap_or_default();
            if let Some(leave) = cause.leave.filter(|leave| leave.expires || leave.by_age) {
                expiries.insert(leave.by_age, record.index);
            }
            if let Some(step) = cause.link.and_then(|link| link.erase) {
                erasures.insert(step.record, record.index);
            }
        }

        for (by_age, index) in expiries {
            let mut note = [note_prefix(shard).as_slice(), &customer.to_be_bytes()].concat();
            note.extend(by_age.then_some(1_u8));
            batch.insert(&self.marks, note, index.to_be_bytes());
        }
        for (record, index) in erasures {
            self.record_pending_erasure(batch, shard, &record, index);
        }
        if let Some(index) = last_purge {
            self.record_pending_purge(batch, shard, customer, index);
        }
    }

    /// Deletes the history that is noted as expired, atomically per customer. This needs no sync,
    /// because a note that survives a crash is processed again.
    pub(crate) fn delete_expired(&self, shard: u16) -> Result<(), HistoryError> {
        let writer = self.writer(shard);
        let _writer = writer.lock();
        let counts = self.history_mark(shard)?.map_or(0, |mark| mark.up_to);
        self.for_each_value(
            || self.marks.prefix(note_prefix(shard)),
            |note, index| {
                if read_u64_be(index) > counts {
                    return Ok(());
                }
                let mut batch = self.db.batch();
                let customer = read_u64_be(note.get(3..11).unwrap_or_default());
                let index = read_u64_be(index);
                if note.len() > 11 {
                    self.trim(&mut batch, shard, customer, index)?;
                } else {
                    self.rewrite_records_before(&mut batch, shard, customer, index, |_| Ok(None))?;
                    self.delete_ended_executions(&mut batch, shard, customer, index)?;
                }
                batch.remove(&self.marks, note);
                self.faults.run_write("deleting expired history", || batch.commit())
            },
        )
    }

    /// Deletes the history that the decision at `index` expired by age, unless an erasure or a
    /// later expiry has deleted that decision.
    fn trim(
        &self,
        batch: &mut Batch,
        shard: u16,
        customer: u64,
        index: u64,
    ) -> Result<(), HistoryError> {
        let records = self.records_in_same_write(shard, customer, index)?;
        let Some(expiry) = records.iter().rfind(|r| r.index == index && r.expires_by_age()) else {
            return Ok(());
        };
        let trim =
            HistoryTrim::from_expiry(expiry).map_err(|e| self.damage_error(e.to_string()))?;
        // Drop earlier expiry decisions entirely. Each holds a copy of the customer's record, and
        // only the latest copy is needed.
        self.rewrite_records_before(batch, shard, customer, index, |record| {
            if record.expires_by_age() {
                Ok(None)
            } else {
                trim.apply(record).map_err(|e| self.damage_error(e.to_string()))
            }
        })?;
        self.delete_ended_executions(batch, shard, customer, trim.before)
    }

    /// Replaces each of a customer's records before `index` with the result of `remainder`, or
    /// deletes it if that is `None`.
    pub(super) fn rewrite_records_before(
        &self,
        batch: &mut Batch,
        shard: u16,
        customer: u64,
        index: u64,
        remainder: impl Fn(Record) -> Result<Option<Record>, HistoryError>,
    ) -> Result<(), HistoryError> {
        let before = record_key(shard, customer, 0)..record_key(shard, customer, index);
        self.for_each_value(
            || self.records.range(before),
            |key, value| {
                let mut records = Vec::new();
                for record in unpack(value).map_err(|why| self.damage_error(why))? {
                    records.extend(if record.index < index {
                        remainder(record)?
                    } else {
                        Some(record)
                    });
                }

                let kept = records.first().map(|r| record_key(shard, customer, r.index));
                if kept.is_none_or(|kept| kept != key) {
                    batch.remove(&self.records, key);
                }
                let packed = pack(&records);
                if let Some(kept) = kept.filter(|kept| kept != key || packed != value) {
                    batch.insert(&self.records, kept, packed);
                }
                Ok(())
            },
        )
    }

    fn delete_ended_executions(
        &self,
        batch: &mut Batch,
        shard: u16,
        customer: u64,
        before: u64,
    ) -> Result<(), HistoryError> {
        let first = (customer, 0, 0);
        let last = (customer, u64::MAX, u32::MAX);
        for (run, _) in
            self.ended_executions(shard, first, last, usize::MAX, before.saturating_sub(1))?
        {
            batch.remove(&self.ended, ended_key(shard, run));
        }
        Ok(())
    }
}
