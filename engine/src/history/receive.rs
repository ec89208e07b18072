//! Receives a shard's history from another node, and deletes a shard's history.
//!
//! Received data is written to its final location immediately, but takes effect only at the end,
//! when the shard's *mark* (the log position up to which its history is complete) advances. Until
//! then, the shard is *ahead*: it has history beyond its mark that is ignored. Those records are
//! deleted before a checkpoint or another transfer writes there, so that a customer's values never
//! overlap. Index entries are kept, because they will be valid once the replica catches up.
//!
//! [`HistoryCheck`] validates the records.

use super::Record;
use super::Store;
use super::chunk::{self, PieceUnpacker};
use super::engine::{Batch, Space};
use super::fault::HistoryError;
use super::index::{
    FORMAT, encode_unmatched_value, ended_key, evicted_key, log_position_of, unmatched_key,
};
use super::receipts::receipt_key;
use super::store::read_u64_be;
use super::waiting::RecordPosition;
use crate::bugs;
use bytes::Bytes;
use prost::Message;
use sojourn_cluster::blocking::DiskMutex;
use sojourn_proto::stored::{self, history_item::Item};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// The key `shard u16 | 1` in `marks` holds a `stored::HistoryAhead` while the shard has history
/// from an unfinished transfer.
const UNFINISHED_TRANSFER_TAG: u8 = 1;
/// The key `shard u16 | 2` exists while the shard's history is being deleted.
const UNFINISHED_DELETION_TAG: u8 = 2;

/// The number of keys deleted per batch.
const DELETES_PER_BATCH: usize = 4_096;

/// Validates the history that another node sends.
pub trait HistoryCheck {
    fn customer(&self, customer: &stored::HistoryCustomer) -> Result<(), String>;
    fn mark(&self, mark: &stored::HistoryMark) -> Result<(), String>;
}

/// The state behind a shard's writer lock, which every write to its history must hold.
#[derive(Default)]
pub(super) struct ShardWriter {
    /// Whether the other fields have been loaded from disk.
    is_loaded: bool,
    /// The last log index that an unfinished transfer may have written, or 0 if there is none.
    unfinished_transfer_index: u64,
    incoming: Option<IncomingHistory>,
}

impl ShardWriter {
    pub(super) fn unfinished_transfer_index(&self) -> u64 {
        self.unfinished_transfer_index
    }

    /// Abandons the incoming transfer because a local checkpoint has been written. The sender must
    /// start again from the checkpoint's position.
    pub(super) fn abandon_incoming_transfer(&mut self) {
        self.incoming = None;
    }
}

/// An incoming transfer.
struct IncomingHistory {
    pieces: PieceUnpacker,
    mark: Option<Bytes>,
}

type ReceiptsByDay = BTreeMap<u32, Vec<(u128, RecordPosition)>>;

fn marker_key(shard: u16, kind: u8) -> [u8; 3] {
    let [high, low] = shard.to_be_bytes();
    [high, low, kind]
}

impl Store {
    pub(super) fn writer(&self, shard: u16) -> Arc<DiskMutex<ShardWriter>> {
        self.writers.lock().entry(shard).or_default().clone()
    }

    /// Prepares a shard's history for writing, and completes any interrupted deletion.
    pub(super) fn prepare_for_writes(
        &self,
        shard: u16,
        writer: &mut ShardWriter,
    ) -> Result<(), HistoryError> {
        if writer.is_loaded {
            return Ok(());
        }
        let (ahead, forgotten) = self.faults.run_read("reading marks", || {
            Ok((
                self.marks.get(marker_key(shard, UNFINISHED_TRANSFER_TAG))?,
                self.marks.get(marker_key(shard, UNFINISHED_DELETION_TAG))?,
            ))
        })?;
        if forgotten.is_some() {
            self.finish_shard_deletion(shard)?;
        } else if let Some(ahead) = ahead {
            let ahead = stored::HistoryAhead::decode(ahead.as_ref())
                .map_err(|e| self.faults.damage_error("reading marks", e.to_string()))?;
            writer.unfinished_transfer_index = ahead.up_to;
        }
        writer.is_loaded = true;
        Ok(())
    }

    /// The highest log index that a shard's history may contain, including an incoming transfer. A
    /// replica that has applied less may find records that are ahead of its state.
    pub fn highest_possible_index(&self, shard: u16) -> Result<u64, HistoryError> {
        let writer_lock = self.writer(shard);
        let mut writer = writer_lock.lock();
        self.prepare_for_writes(shard, &mut writer)?;
        let mark = self.history_mark(shard)?.map_or(0, |mark| mark.up_to);
        Ok(mark.max(writer.unfinished_transfer_index))
    }

    /// Stores one piece of a shard's history. Receipts from before `days` are dropped, and those
    /// from after it are stored under its last day.
    ///
    /// # Errors
    /// If the piece is invalid, out of order, for another shard or cannot be written. The transfer
    /// then ends and is discarded.
    pub fn receive_piece(
        &self,
        shard: u16,
        bytes: &[u8],
        days: RangeInclusive<u32>,
        check: &dyn HistoryCheck,
    ) -> Result<(), String> {
        self.ensure_not_corrupt().map_err(|e| e.to_string())?;
        let writer_lock = self.writer(shard);
        let mut writer = writer_lock.lock();
        let taken = self.try_receive_piece(shard, &mut writer, bytes, &days, check);
        if taken.is_err() {
            writer.incoming = None;
        }
        taken
    }

    fn try_receive_piece(
        &self,
        shard: u16,
        writer: &mut ShardWriter,
        bytes: &[u8],
        days: &RangeInclusive<u32>,
        check: &dyn HistoryCheck,
    ) -> Result<(), String> {
        let text = |e: HistoryError| e.to_string();
        let piece = chunk::decode(bytes)?;
        if piece.shard != u32::from(shard) {
            return Err(format!(
                "found history of shard {}, expected that of shard {shard}",
                piece.shard
            ));
        }

        self.prepare_for_writes(shard, writer).map_err(text)?;
        let has = self.history_mark(shard).map_err(text)?.map_or(0, |m| m.up_to);
        let begins = piece.number == 0;
        let mut taking = if begins {
            if piece.after > has {
                return Err(format!(
                    "found history that starts after entry {}, expected it to start after {has} or earlier",
                    piece.after
                ));
            }
            IncomingHistory { pieces: PieceUnpacker::new(&piece), mark: None }
        } else {
            writer.incoming.take().ok_or_else(|| {
                format!(
                    "found piece {} of history, expected piece 0, because no transfer is in progress",
                    piece.number
                )
            })?
        };

        let after = taking.pieces.after;
        let up_to = taking.pieces.up_to;
        // Validate the whole piece before writing any of it.
        let mut customers = Vec::new();
        let mut unmatched = Vec::new();
        let mut audit = Vec::new();
        let mut receipts = ReceiptsByDay::new();
        for item in taking.pieces.add_piece(piece)? {
            if taking.mark.is_some() {
                return Err("a history item follows the mark, which must come last".to_owned());
            }
            let inside = |index: u64| {
                if index > after && index <= up_to {
                    return Ok(());
                }
                Err(format!(
                    "found history of entry {index}, expected an entry after {after} and up to {up_to}"
                ))
            };

            match item {
                Item::Customer(customer) => {
                    customer.records.iter().try_for_each(|r| inside(r.index))?;
                    check.customer(&customer)?;
                    customers.push(customer);
                }
                Item::Receipts(_) if bugs::has(bugs::Bug::ForgottenReceipts) => {}
                Item::Receipts(some) => {
                    let day = some.day.min(*days.end());
                    for receipt in some.receipts {
                        inside(receipt.index)?;
                        let hash = <[u8; 16]>::try_from(receipt.hash.as_ref()).map_err(|_| {
                            let found = receipt.hash.len();
                            format!("found a receipt's hash of {found} bytes, expected 16")
                        })?;
                        let receipt = (u128::from_be_bytes(hash), (receipt.index, receipt.sub));
                        // The day may have expired during the transfer.
                        if day >= *days.start() {
                            receipts.entry(day).or_default().push(receipt);
                        }
                    }
                }
                Item::Unmatched(some) => {
                    for signal in &some.signals {
                        inside(log_position_of(signal)?.0)?;
                    }
                    unmatched.push(some);
                }
                Item::Audit(some) => {
                    some.records.iter().try_for_each(|r| inside(r.index))?;
                    audit.extend(some.records);
                }
                Item::Mark(mark) => {
                    let found = stored::HistoryMark::decode(mark.clone())
                        .map_err(|e| format!("the mark of history cannot be decoded: {e}"))?;
                    if found.up_to != up_to {
                        return Err(format!(
                            "the mark is at entry {}, the pieces go up to {up_to}",
                            found.up_to
                        ));
                    }
                    check.mark(&found)?;
                    taking.mark = Some(mark);
                }
            }
        }

        if begins {
            self.begin_transfer(shard, writer, has, up_to).map_err(text)?;
        }
        let mut batch = self.db.batch();
        for customer in &customers {
            self.put_customer(&mut batch, shard, has, customer);
        }
        for group in &unmatched {
            self.put_unmatched(&mut batch, shard, has, group);
        }
        self.add_audit(&mut batch, Some(shard), &audit);
        self.put_receipts(batch, shard, &receipts).map_err(text)?;

        writer.incoming = Some(taking);
        Ok(())
    }

    /// Adds the unmatched signals of the log entries after `after` to `batch`.
    fn put_unmatched(
        &self,
        batch: &mut Batch,
        shard: u16,
        after: u64,
        group: &stored::HistoryUnmatched,
    ) {
        let signals: Vec<(RecordPosition, &Bytes)> = group
            .signals
            .iter()
            .filter_map(|signal| {
                let place = log_position_of(signal).ok()?;
                (place.0 > after).then_some((place, signal))
            })
            .collect();

        if let Some((first, _)) = signals.first() {
            let key = unmatched_key(shard, *first);
            let value =
                encode_unmatched_value(group.at, signals.iter().map(|(_, s)| &s[..]).collect());
            batch.insert(&self.unmatched, key, value);
        }
    }

    /// Records on disk that a transfer up to `up_to` has begun. First deletes whatever an earlier,
    /// unfinished transfer wrote after the log index `has`.
    fn begin_transfer(
        &self,
        shard: u16,
        writer: &mut ShardWriter,
        has: u64,
        up_to: u64,
    ) -> Result<(), HistoryError> {
        if writer.unfinished_transfer_index > 0 {
            self.delete_after(shard, has)?;
        }
        let up_to = writer.unfinished_transfer_index.max(up_to);
        let ahead = stored::HistoryAhead { up_to };
        let mut batch = self.db.batch();
        batch.insert(
            &self.marks,
            marker_key(shard, UNFINISHED_TRANSFER_TAG),
            ahead.encode_to_vec(),
        );
        // The journal keeps writes in order, so this reaches the disk before any of the transfer.
        self.faults.run_write("writing marks", || batch.commit())?;
        writer.unfinished_transfer_index = up_to;
        Ok(())
    }

    fn put_customer(
        &self,
        batch: &mut Batch,
        shard: u16,
        has: u64,
        customer: &stored::HistoryCustomer,
    ) {
        let records: Vec<Record> = customer
            .records
            .iter()
            .filter(|r| r.index > has)
            .map(|r| Record { index: r.index, sub: r.sub, bytes: r.decision.clone() })
            .collect();
        self.put_records(batch, shard, customer.hash, &records);

        for ended in &customer.ended {
            let key = ended_key(shard, (customer.hash, ended.slot, ended.run));
            let mut value = Vec::with_capacity(1 + ended.ended.len());
            value.push(FORMAT);
            value.extend_from_slice(&ended.ended);
            batch.insert(&self.ended, key, value);
        }

        let key = evicted_key(shard, customer.hash);
        match &customer.away {
            Some(evicted) if evicted.is_empty() => batch.remove(&self.evicted, key),
            Some(evicted) => batch.insert(&self.evicted, key, evicted.as_ref()),
            None => {}
        }
    }

    /// Commits a batch together with these receipts.
    fn put_receipts(
        &self,
        mut batch: Batch,
        shard: u16,
        receipts: &ReceiptsByDay,
    ) -> Result<(), HistoryError> {
        for day in receipts.keys() {
            self.day_keyspace(*day)?;
        }
        let hashes = receipts.values().flatten().map(|(hash, _)| *hash);
        self.receipt_filters.add(shard, hashes);
        // Hold the lock until the commit, so that no day's keyspace can expire and be dropped
        // meanwhile.
        let _names = self.names.lock();
        for (day, receipts) in receipts {
            let Some(keyspace) = self.existing_day(*day) else {
                continue;
            };
            for (hash, (index, sub)) in receipts {
                let mut value = [0u8; 12];
                value[..8].copy_from_slice(&index.to_be_bytes());
                value[8..].copy_from_slice(&sub.to_be_bytes());
                batch.insert(&keyspace, receipt_key(shard, *hash), value);
            }
        }
        self.faults.run_write("writing history", || batch.commit())
    }

    /// Completes a transfer that must reach at least `up_to`, and makes it durable. Returns the log
    /// index up to which the shard's history is now complete.
    ///
    /// # Errors
    /// The transfer is incomplete or cannot be written. None of it then takes effect.
    pub fn finish_transfer(&self, shard: u16, up_to: u64) -> Result<u64, String> {
        let text = |e: HistoryError| e.to_string();
        self.ensure_not_corrupt().map_err(text)?;
        let writer_lock = self.writer(shard);
        let mut writer = writer_lock.lock();
        self.prepare_for_writes(shard, &mut writer).map_err(text)?;

        let taking = writer.incoming.take();
        let has = self.history_mark(shard).map_err(text)?.map(|m| m.up_to);
        let Some(taking) = taking else {
            return Err(format!(
                "no history of shard {shard} is being received: a piece was refused, or a checkpoint has since been written"
            ));
        };
        let given = taking.pieces.up_to;
        let Some(mark) = taking.mark.filter(|_| !taking.pieces.has_partial_item()) else {
            return Err(format!("history of shard {shard} is not complete: its mark is missing"));
        };
        if given < up_to {
            return Err(format!(
                "history of shard {shard} goes up to entry {given}, expected {up_to} at least"
            ));
        }

        let has = match has {
            Some(has) if has >= given => has,
            _ => given,
        };
        let mut batch = self.db.batch();
        if has == given {
            batch.insert(&self.marks, shard.to_be_bytes(), mark.as_ref());
        }
        if writer.unfinished_transfer_index <= has {
            batch.remove(&self.marks, marker_key(shard, UNFINISHED_TRANSFER_TAG));
        }
        self.faults
            .run_write("writing marks", || {
                batch.commit()?;
                self.db.sync()
            })
            .map_err(text)?;

        if writer.unfinished_transfer_index <= has {
            writer.unfinished_transfer_index = 0;
        }
        Ok(has)
    }

    /// Deletes the records that an unfinished transfer wrote after the log index `has`, so that
    /// they cannot overlap those of a checkpoint up to `up_to`.
    pub(super) fn discard_unfinished_transfer(
        &self,
        batch: &mut Batch,
        shard: u16,
        writer: &ShardWriter,
        (has, up_to): (u64, u64),
    ) -> Result<(), HistoryError> {
        if writer.unfinished_transfer_index > 0 {
            self.delete_after(shard, has)?;
            if writer.unfinished_transfer_index <= up_to {
                batch.remove(&self.marks, marker_key(shard, UNFINISHED_TRANSFER_TAG));
            }
        }
        Ok(())
    }

    /// Records that the checkpoint after [`Self::discard_unfinished_transfer`] has been written.
    pub(super) fn on_checkpoint_written(&self, writer: &mut ShardWriter, up_to: u64) {
        writer.abandon_incoming_transfer();
        if writer.unfinished_transfer_index <= up_to {
            writer.unfinished_transfer_index = 0;
        }
    }

    /// Deletes the records and unmatched signals after the log index `has`.
    fn delete_after(&self, shard: u16, has: u64) -> Result<(), HistoryError> {
        let prefix = shard.to_be_bytes();
        self.remove(&self.records, &prefix, None, |key| {
            key.get(10..18).is_some_and(|index| read_u64_be(index) > has)
        })?;
        self.remove(&self.streamed, &prefix, None, |key| {
            key.get(10..18).is_some_and(|index| read_u64_be(index) > has)
        })?;
        self.remove(&self.unmatched, &prefix, None, |key| {
            key.get(2..10).is_some_and(|index| read_u64_be(index) > has)
        })
    }

    /// Deletes the keys under `prefix` that `goes` accepts. If the keyspace holds one `day`'s
    /// receipts, stops early when that day expires.
    fn remove(
        &self,
        from: &Space,
        prefix: &[u8],
        day: Option<u32>,
        goes: impl Fn(&[u8]) -> bool,
    ) -> Result<(), HistoryError> {
        const ERROR_CONTEXT: &str = "removing history";
        let mut keys = self.faults.run_read(ERROR_CONTEXT, || Ok(from.prefix(prefix)))?;
        loop {
            let mut batch = self.db.batch();
            let mut ended = false;
            while batch.len() < DELETES_PER_BATCH {
                let next = self.faults.run_read(ERROR_CONTEXT, || keys.next_key())?;
                match next {
                    Some(key) if goes(&key) => batch.remove(from, key),
                    Some(_) => {}
                    None => {
                        ended = true;
                        break;
                    }
                }
            }

            if !batch.is_empty() {
                // The lock prevents writes to a day that is being dropped.
                let _names = day.map(|_| self.names.lock());
                if day.is_some_and(|day| self.existing_day(day).is_none()) {
                    return Ok(());
                }
                self.faults.run_write(ERROR_CONTEXT, || batch.commit())?;
            }
            if ended {
                return Ok(());
            }
        }
    }

    /// Deletes the history of a shard that this node no longer replicates. Its group must be
    /// closed.
    ///
    /// The mark is deleted first, durably, so that partial history never looks complete. An
    /// interrupted deletion is finished by the next call, [`Self::receive_piece`] or the shard's
    /// next checkpoint.
    ///
    /// # Errors
    /// A write failed, or the store is marked as corrupt.
    pub fn forget_shard(&self, shard: u16) -> Result<(), HistoryError> {
        self.ensure_not_corrupt()?;
        let writer_lock = self.writer(shard);
        let mut writer = writer_lock.lock();
        self.begin_shard_deletion(shard)?;
        self.finish_shard_deletion(shard)?;
        self.drop_receipt_filter(shard);
        *writer = ShardWriter::default();
        Ok(())
    }

    pub(super) fn begin_shard_deletion(&self, shard: u16) -> Result<(), HistoryError> {
        let mut batch = self.db.batch();
        batch.insert(&self.marks, marker_key(shard, UNFINISHED_DELETION_TAG), [FORMAT]);
        batch.remove(&self.marks, shard.to_be_bytes());
        batch.remove(&self.marks, super::time_order::time_order_mark_key(shard));
        batch.remove(&self.marks, marker_key(shard, UNFINISHED_TRANSFER_TAG));
        self.faults.run_write("deleting a shard", || {
            batch.commit()?;
            self.db.sync()
        })
    }

    fn finish_shard_deletion(&self, shard: u16) -> Result<(), HistoryError> {
        let prefix = shard.to_be_bytes();
        for keyspace in [&self.records, &self.ended, &self.evicted, &self.unmatched] {
            self.remove(keyspace, &prefix, None, |_| true)?;
        }
        self.write_queued_audit();
        self.remove(&self.audit, &prefix, None, |_| true)?;
        self.remove(&self.streamed, &prefix, None, |_| true)?;
        self.remove(&self.marks, &super::expiry::note_prefix(shard), None, |_| true)?;
        self.remove(&self.marks, &super::purge::note_prefix(shard), None, |_| true)?;
        for (day, keyspace) in self.day_keyspaces() {
            self.remove(&keyspace, &prefix, Some(day), |_| true)?;
        }
        let mut batch = self.db.batch();
        batch.remove(&self.marks, marker_key(shard, UNFINISHED_DELETION_TAG));
        self.faults.run_write("deleting a shard", || {
            batch.commit()?;
            self.db.sync()
        })
    }

    /// The shards whose deletion was interrupted, in ascending order.
    pub fn partly_deleted_shards(&self) -> Result<Vec<u16>, HistoryError> {
        let mut shards = Vec::new();
        self.for_each_value(
            || self.marks.iter(),
            |key, _| {
                if let [high, low, UNFINISHED_DELETION_TAG] = key {
                    shards.push(u16::from_be_bytes([*high, *low]));
                }
                Ok(())
            },
        )?;
        Ok(shards)
    }
}
