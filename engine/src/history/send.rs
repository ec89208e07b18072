//! Sends a consistent view of a shard's history to another node, in pieces.
//!
//! A customer's index entries change only through that customer's decisions: when an execution
//! ends, or the customer is evicted or reloaded. A node that has the history up to `after`
//! therefore needs only the later records and the index entries of the customers in them.

use super::Store;
use super::chunk::{PIECE_BYTES, PiecePacker};
use super::engine::{Rows, Snapshot, Space};
use super::fault::HistoryError;
use super::index::{
    decode_unmatched_value, ended_key, evicted_key, log_position_of, unmatched_key,
};
use super::receipts::receipt_key;
use super::store::{read_u32_be, read_u64_be, unpack};
use bytes::Bytes;
use fjall::KvPair;
use prost::Message;
use sojourn_cluster::HistoryPieces;
use sojourn_proto::stored::{self, history_item::Item};
use std::collections::VecDeque;
use std::sync::Arc;

/// The maximum number of receipts per item.
const MAX_RECEIPTS_PER_ITEM: usize = 4_096;
/// The target size of an item's records.
const RECORD_BYTES_PER_ITEM: usize = PIECE_BYTES / 2;

/// An outgoing transfer of a shard's history.
pub struct OutgoingHistory {
    store: Arc<Store>,
    shard: u16,
    after: u64,
    up_to: u64,
    mark: Bytes,
    /// The log index of the last purge in the history, or 0.
    last_purge: u64,
    snapshot: Snapshot,
    next: TransferPhase,
    packing: PiecePacker,
    /// The newest record seen at or before `after`, and the newest at or before `up_to`.
    newest: [Option<super::Record>; 2],
}

/// The current phase of a transfer.
enum TransferPhase {
    /// Sending customers' records. Also holds the hash of the current customer, whose index entries
    /// follow their last record.
    Customers(Rows, Option<u64>),
    /// The receipts of the current day, and the remaining days.
    Receipts(Option<(u32, Rows)>, VecDeque<(u32, Space)>),
    /// Unmatched signals, including any that have been read but not sent.
    Unmatched(Rows, Option<stored::HistoryUnmatched>),
    Audit(Rows),
    Mark,
    Nothing,
}

impl Store {
    /// Starts a transfer of a shard's history after the log index `after`, up to at least `up_to`.
    /// It holds a snapshot, so fjall keeps old values until it is dropped.
    ///
    /// # Errors
    /// The history cannot be read, or ends before `up_to`.
    pub fn start_sending(
        self: &Arc<Self>,
        shard: u16,
        after: u64,
        up_to: u64,
    ) -> Result<OutgoingHistory, String> {
        let text = |e: HistoryError| e.to_string();
        self.ensure_not_corrupt().map_err(text)?;
        self.write_queued_audit();

        // Hold the writer lock, so that no checkpoint is written between taking the snapshot and
        // reading the log position that it covers.
        let writer_lock = self.writer(shard);
        let mut writer = writer_lock.lock();
        self.prepare_for_writes(shard, &mut writer).map_err(text)?;
        let snapshot =
            self.faults.run_read("inspecting it", || Ok(self.db.snapshot())).map_err(text)?;

        let mark = self.encoded_history_mark(shard).map_err(text)?;
        let Some(mark) = mark else {
            return Err(format!("there is no history of shard {shard}"));
        };
        let stored::HistoryMark { up_to: has, meta, .. } =
            stored::HistoryMark::decode(mark.clone())
                .map_err(|e| format!("the mark of shard {shard} cannot be decoded: {e}"))?;
        if has < up_to {
            return Err(format!(
                "history of shard {shard} ends at entry {has}, expected {up_to} at least"
            ));
        }
        if writer.unfinished_transfer_index() > has {
            return Err(format!(
                "part of the history of shard {shard} is at entry {} and the rest at {has}; the next checkpoint fixes this",
                writer.unfinished_transfer_index()
            ));
        }

        let records = self
            .faults
            .run_read("reading records", || snapshot.prefix(&self.records, shard.to_be_bytes()))
            .map_err(text)?;
        Ok(OutgoingHistory {
            store: self.clone(),
            shard,
            after,
            up_to: has,
            mark,
            last_purge: meta.map_or(0, |meta| meta.last_purge),
            snapshot,
            next: TransferPhase::Customers(records, None),
            packing: PiecePacker::new(shard, after, has),
            newest: [None, None],
        })
    }
}

impl OutgoingHistory {
    /// The last log index in the transfer.
    pub fn last_log_index(&self) -> u64 {
        self.up_to
    }

    /// The hashes of the last decision before the transferred range and of the last one overall,
    /// valid after the final piece. Decision IDs are unique, so these distinguish histories with
    /// different entries at the same positions. The first is 0 if a purge has rewritten the history
    /// before the range, so that a backup does not build on the old copy.
    pub fn boundary_hashes(&self) -> [u64; 2] {
        let [before, last] = self
            .newest
            .each_ref()
            .map(|record| record.as_ref().map_or(0, |r| xxhash_rust::xxh3::xxh3_64(&r.bytes)));
        [if self.last_purge > self.after { 0 } else { before }, last]
    }

    fn is_in_range(&self, index: u64) -> bool {
        index > self.after && index <= self.up_to
    }

    /// The next key and value.
    fn next_row(&self, from: &mut Rows) -> Result<Option<KvPair>, HistoryError> {
        self.store.faults.run_read("reading history to send", || from.next().transpose())
    }

    fn range(&self, of: &Space, low: &[u8], high: &[u8]) -> Result<Rows, HistoryError> {
        self.store
            .faults
            .run_read("reading history to send", || self.snapshot.range(of, low..=high))
    }

    /// Reads the next rows of the current phase.
    fn read_phase_rows(&mut self) -> Result<(), HistoryError> {
        match std::mem::replace(&mut self.next, TransferPhase::Nothing) {
            TransferPhase::Customers(mut records, open) => {
                let Some((key, value)) = self.next_row(&mut records)? else {
                    self.finish_customer(open)?;
                    self.next = TransferPhase::Receipts(None, self.store.day_keyspaces());
                    return Ok(());
                };

                let hash = self.store.customer_of(&key)?;
                let mut open = open;
                if open.is_some_and(|open| open != hash) {
                    self.finish_customer(open.take())?;
                }
                if self.send_records(hash, &value)? {
                    open = Some(hash);
                }
                self.next = TransferPhase::Customers(records, open);
            }

            TransferPhase::Receipts(None, mut days) => {
                let Some((day, keyspace)) = days.pop_front() else {
                    let low = unmatched_key(self.shard, (0, 0));
                    let high = unmatched_key(self.shard, (u64::MAX, u32::MAX));
                    let unmatched = self.range(&self.store.unmatched, &low, &high)?;
                    self.next = TransferPhase::Unmatched(unmatched, None);
                    return Ok(());
                };
                let low = receipt_key(self.shard, 0);
                let high = receipt_key(self.shard, u128::MAX);
                let receipts = self.range(&keyspace, &low, &high)?;
                self.next = TransferPhase::Receipts(Some((day, receipts)), days);
            }

            TransferPhase::Receipts(Some((day, mut receipts)), days) => {
                let more = self.send_receipts(day, &mut receipts)?;
                self.next = TransferPhase::Receipts(more.then_some((day, receipts)), days);
            }

            TransferPhase::Unmatched(mut values, last) => {
                let Some((_, value)) = self.next_row(&mut values)? else {
                    if let Some(last) = last {
                        self.packing.push(Item::Unmatched(last));
                    }
                    let audit =
                        || self.snapshot.prefix(&self.store.audit, self.shard.to_be_bytes());
                    self.next = TransferPhase::Audit(
                        self.store.faults.run_read("reading history to send", audit)?,
                    );
                    return Ok(());
                };
                let last = self.send_unmatched(last, &value)?;
                self.next = TransferPhase::Unmatched(values, last);
            }

            TransferPhase::Audit(mut rows) => {
                let mut records = self.store.next_audit_chunk(&mut rows)?;
                self.next = if records.is_empty() {
                    TransferPhase::Mark
                } else {
                    TransferPhase::Audit(rows)
                };
                records.retain(|record| self.is_in_range(record.index));
                if !records.is_empty() {
                    self.packing.push(Item::Audit(stored::AuditRecords { records }));
                }
            }

            TransferPhase::Mark => self.packing.push(Item::Mark(self.mark.clone())),
            TransferPhase::Nothing => {}
        }
        Ok(())
    }

    /// Sends a value's records that are within the range, and returns whether there were any.
    fn send_records(&mut self, hash: u64, value: &[u8]) -> Result<bool, HistoryError> {
        let records = unpack(value).map_err(|why| self.store.damage_error(why))?;
        let mut some = Vec::new();
        let mut bytes = 0;
        let mut any = false;
        for record in records {
            for (newest, limit) in self.newest.iter_mut().zip([self.after, self.up_to]) {
                if record.index <= limit
                    && newest.as_ref().is_none_or(|n| (n.index, n.sub) < (record.index, record.sub))
                {
                    *newest = Some(record.clone());
                }
            }

            if !self.is_in_range(record.index) {
                continue;
            }
            any = true;
            bytes += record.bytes.len();
            some.push(stored::PackedRecord {
                index: record.index,
                sub: record.sub,
                decision: record.bytes,
            });
            if bytes >= RECORD_BYTES_PER_ITEM {
                self.push_records(hash, std::mem::take(&mut some));
                bytes = 0;
            }
        }

        if !some.is_empty() {
            self.push_records(hash, some);
        }
        Ok(any)
    }

    fn push_records(&mut self, hash: u64, records: Vec<stored::PackedRecord>) {
        self.packing.push(Item::Customer(stored::HistoryCustomer {
            hash,
            records,
            ended: Vec::new(),
            away: None,
        }));
    }

    /// Sends the index entries of a customer whose records have been sent.
    fn finish_customer(&mut self, hash: Option<u64>) -> Result<(), HistoryError> {
        let Some(hash) = hash else { return Ok(()) };

        let low = ended_key(self.shard, (hash, 0, 0));
        let high = ended_key(self.shard, (hash, u64::MAX, u32::MAX));
        let mut values = self.range(&self.store.ended, &low, &high)?;
        let mut ended = Vec::new();
        let mut bytes = 0;
        while let Some((key, value)) = self.next_row(&mut values)? {
            let found: stored::EndedExecution = self.store.decode(&value, 0)?;
            if !self.is_in_range(found.index) {
                continue;
            }
            let (_, slot, run) = self.store.run_of(&key)?;
            bytes += value.len();
            ended.push(stored::HistoryEnded {
                slot,
                run,
                ended: Bytes::copy_from_slice(value.get(1..).unwrap_or_default()),
            });
            if bytes >= RECORD_BYTES_PER_ITEM {
                self.push_ended_executions(hash, std::mem::take(&mut ended), None);
                bytes = 0;
            }
        }

        let evicted = self
            .store
            .faults
            .run_read("reading customers", || {
                self.snapshot.get(&self.store.evicted, evicted_key(self.shard, hash))
            })?
            .map_or_else(Bytes::new, |packed| Bytes::copy_from_slice(&packed));
        self.push_ended_executions(hash, ended, Some(evicted));
        Ok(())
    }

    fn push_ended_executions(
        &mut self,
        hash: u64,
        ended: Vec<stored::HistoryEnded>,
        evicted: Option<Bytes>,
    ) {
        self.packing.push(Item::Customer(stored::HistoryCustomer {
            hash,
            records: Vec::new(),
            ended,
            away: evicted,
        }));
    }

    /// Sends a batch of one day's receipts, and returns whether there may be more.
    fn send_receipts(&mut self, day: u32, from: &mut Rows) -> Result<bool, HistoryError> {
        let mut receipts = Vec::new();
        let mut more = true;
        while more && receipts.len() < MAX_RECEIPTS_PER_ITEM {
            let Some((key, value)) = self.next_row(from)? else {
                more = false;
                break;
            };
            let (Some(hash), Some(index), Some(sub)) =
                (key.get(2..18), value.get(..8), value.get(8..12))
            else {
                return Err(self.store.damage_error(format!(
                    "found a receipt of {} and {} bytes, expected 18 and 12",
                    key.len(),
                    value.len()
                )));
            };
            let index = read_u64_be(index);
            if self.is_in_range(index) {
                receipts.push(stored::HistoryReceipt {
                    hash: Bytes::copy_from_slice(hash),
                    index,
                    sub: read_u32_be(sub),
                });
            }
        }

        if !receipts.is_empty() {
            let receipts = stored::HistoryReceipts { day, receipts };
            self.packing.push(Item::Receipts(receipts));
        }
        Ok(more)
    }

    /// Collects a value's unmatched signals that are within the range. A group is keyed by its
    /// first signal's position, so signals with the same position are never split.
    fn send_unmatched(
        &mut self,
        last: Option<stored::HistoryUnmatched>,
        value: &[u8],
    ) -> Result<Option<stored::HistoryUnmatched>, HistoryError> {
        let damaged = |why: String| self.store.damage_error(why);
        let place =
            |signal: Option<&Bytes>| signal.map(log_position_of).transpose().map_err(damaged);
        let (at, signals) = decode_unmatched_value(value).map_err(damaged)?;
        let mut given = Vec::with_capacity(signals.len());
        for signal in signals {
            if self.is_in_range(log_position_of(&signal).map_err(damaged)?.0) {
                given.push(signal);
            }
        }
        if given.is_empty() {
            return Ok(last);
        }

        let mut new = stored::HistoryUnmatched { at, signals: given };
        let Some(mut last) = last else {
            return Ok(Some(new));
        };
        if place(last.signals.last())? == place(new.signals.first())? {
            last.at = last.at.max(at);
            last.signals.append(&mut new.signals);
            return Ok(Some(last));
        }
        self.packing.push(Item::Unmatched(last));
        Ok(Some(new))
    }
}

impl HistoryPieces for OutgoingHistory {
    fn next_piece(&mut self) -> Result<Option<Vec<u8>>, String> {
        while !self.packing.is_full() && !matches!(self.next, TransferPhase::Nothing) {
            self.read_phase_rows().map_err(|e| e.to_string())?;
        }
        Ok(self.packing.next())
    }
}
