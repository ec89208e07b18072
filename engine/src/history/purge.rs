//! Carries out the [purges](crate::shard::replica::purge) that decisions order.
//!
//! When a store writes such a decision, it adds a to-do note to the `marks` keyspace (`shard u16 | 6
//! | customer hash u64` -> log index). It rewrites the customer's history once the shard's history is
//! complete up to that index. The old rows then stay in the files until they are scrubbed, which the
//! store also notes (`shard u16 | 7` -> the log index of the last purge).

use super::engine::Batch;
use super::index::{FORMAT, ended_key};
use super::store::read_u64_be;
use super::{HistoryError, Record, Store};
use crate::convert::Unreadable;
use bytes::Bytes;
use prost::Message;
use sojourn_proto::stored::EndedExecution;

const PURGE_NOTE_TAG: u8 = 6;
const SCRUBBED_MARK_TAG: u8 = 7;
const ERROR_CONTEXT: &str = "purging accounts' values";

/// What a purge removes, which only a shard can tell.
pub(crate) trait PurgeRule: Sized {
    /// The purge that an encoded decision orders, if any.
    fn ordered_by(decision: &Bytes) -> Result<Option<Self>, Unreadable>;

    /// Rewrites an encoded decision; `None` if it has nothing to remove.
    fn apply(&self, decision: &Bytes) -> Result<Option<Bytes>, Unreadable>;

    /// Rewrites an entry of the index of ended executions, and returns whether it has changed.
    fn apply_to_ended(&self, ended: &mut EndedExecution) -> Result<bool, Unreadable>;
}

pub(super) fn note_prefix(shard: u16) -> [u8; 3] {
    let [high, low] = shard.to_be_bytes();
    [high, low, PURGE_NOTE_TAG]
}

fn scrubbed_mark_key(shard: u16) -> [u8; 3] {
    let [high, low] = shard.to_be_bytes();
    [high, low, SCRUBBED_MARK_TAG]
}

impl Store {
    /// Notes a customer's purge. It replaces any earlier note, because it covers that history too.
    pub(super) fn record_pending_purge(
        &self,
        batch: &mut Batch,
        shard: u16,
        customer: u64,
        index: u64,
    ) {
        let note = [note_prefix(shard).as_slice(), &customer.to_be_bytes()].concat();
        batch.insert(&self.marks, note, index.to_be_bytes());
    }

    /// Carries out the noted purges, atomically per customer. This needs no sync, because a note that
    /// survives a crash is processed again.
    pub(crate) fn finish_purges<Purge: PurgeRule>(&self, shard: u16) -> Result<(), HistoryError> {
        let writer = self.writer(shard);
        let _writer = writer.lock();
        let mut complete_up_to = None;
        self.for_each_value(
            || self.marks.prefix(note_prefix(shard)),
            |note, index| {
                if complete_up_to.is_none() {
                    complete_up_to = Some(self.history_mark(shard)?.map_or(0, |mark| mark.up_to));
                }
                let index = read_u64_be(index);
                if Some(index) > complete_up_to {
                    return Ok(());
                }

                let customer = read_u64_be(note.get(3..).unwrap_or_default());
                let mut batch = self.db.batch();
                self.purge_customer::<Purge>(&mut batch, shard, customer, index)?;
                batch.remove(&self.marks, note);
                self.faults.run_write(ERROR_CONTEXT, || batch.commit())
            },
        )
    }

    /// Applies the last purge in the log entry `index`, unless an erasure or expiry has deleted it.
    fn purge_customer<Purge: PurgeRule>(
        &self,
        batch: &mut Batch,
        shard: u16,
        customer: u64,
        index: u64,
    ) -> Result<(), HistoryError> {
        let damaged = |error: Unreadable| self.damage_error(error.to_string());
        let mut last_order = None;
        self.records_while(shard, customer, 0, |record| {
            let is_reached = record.index <= index;
            if record.index == index && record.orders_purge() {
                last_order = Some(record);
            }
            is_reached
        })?;
        let Some(order) = last_order else { return Ok(()) };
        let Some(purge) = Purge::ordered_by(&order.bytes).map_err(damaged)? else { return Ok(()) };

        self.rewrite_records_before(batch, shard, customer, index + 1, |record| {
            if (record.index, record.sub) > (order.index, order.sub) {
                return Ok(Some(record));
            }
            let purged = purge.apply(&record.bytes).map_err(damaged)?;
            Ok(Some(Record { bytes: purged.unwrap_or(record.bytes), ..record }))
        })?;

        let first = (customer, 0, 0);
        let last = (customer, u64::MAX, u32::MAX);
        for (run, mut ended) in self.ended_executions(shard, first, last, usize::MAX, index)? {
            if purge.apply_to_ended(&mut ended).map_err(damaged)? {
                let value = [vec![FORMAT], ended.encode_to_vec()].concat();
                batch.insert(&self.ended, ended_key(shard, run), value);
            }
        }
        Ok(())
    }

    /// The log index of the shard's last purge whose old rows have left this node's files, or 0.
    ///
    /// # Errors
    /// History cannot be read.
    pub fn last_scrubbed_purge(&self, shard: u16) -> Result<u64, HistoryError> {
        let read = || self.marks.get(scrubbed_mark_key(shard));
        let found = self.faults.run_read(ERROR_CONTEXT, read)?;
        Ok(found.map_or(0, |index| read_u64_be(&index)))
    }

    /// Sets [`Self::last_scrubbed_purge`].
    ///
    /// # Errors
    /// History cannot be written.
    pub fn record_scrubbed_purge(&self, shard: u16, index: u64) -> Result<(), HistoryError> {
        let mut batch = self.db.batch();
        batch.insert(&self.marks, scrubbed_mark_key(shard), index.to_be_bytes());
        self.faults.run_write(ERROR_CONTEXT, || {
            batch.commit()?;
            self.db.sync()
        })
    }
}
