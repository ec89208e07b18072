//! The rows of the audit trail: group u16 | time u64 | number u64 -> `stored::AuditRecord`. The
//! group is the shard's number, or 65535 for the catalog.
//!
//! Applying an entry only queues its rows, because it holds locks that async code takes, and a
//! write can wait for another shard's sync. The next read or checkpoint writes them, the group's
//! next checkpoint syncs them, and a replay writes the same bytes under the same keys.

pub mod chain;

use super::engine::{Batch, Rows};
use super::index::FORMAT;
use super::{HistoryError, Store};
use parking_lot::Mutex;
use prost::Message;
use sojourn_cluster::HistoryPieces;
use sojourn_cluster::blocking::DiskMutex;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{AuditRecord, AuditRecords};
use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::Ordering;

const READ_ERROR_CONTEXT: &str = "reading the audit trail";
const WRITE_ERROR_CONTEXT: &str = "writing the audit trail";
/// The maximum number of rows in one chunk of a snapshot or backup.
const MAX_ROWS_PER_PIECE: usize = 200;
/// The most rows that one checkpoint deletes.
const MAX_EXPIRED_ROWS_PER_CHECKPOINT: usize = 20_000;

/// Rows that have been applied but not written. Every checkpoint empties the queue, so it never
/// holds more than the log does.
#[derive(Default)]
pub(super) struct AuditQueue {
    rows: Mutex<Vec<(Option<u16>, Vec<AuditRecord>)>>,
    /// Held until the rows that were taken are written, so that no read or sync overtakes them.
    writing: DiskMutex<()>,
}

fn prefix(shard: Option<u16>) -> [u8; 2] {
    shard.unwrap_or(u16::MAX).to_be_bytes()
}

fn key(shard: Option<u16>, (at, number): (i64, u64)) -> Vec<u8> {
    let at = at.max(0).to_be_bytes();
    [prefix(shard).as_slice(), &at, &number.to_be_bytes()].concat()
}

impl Store {
    /// Sets the retention period of the audit rows that this node creates.
    pub fn keep_audit_for(&self, days: u32) {
        self.audit_keep_days.store(days, Ordering::Relaxed);
    }

    pub(crate) fn audit_keep_days(&self) -> u32 {
        self.audit_keep_days.load(Ordering::Relaxed)
    }

    /// Accepts rows of a shard or, for `None`, of the catalog, without waiting for the disk.
    pub(crate) fn queue_audit(&self, shard: Option<u16>, records: &[AuditRecord]) {
        if !records.is_empty() {
            self.audit_queue.rows.lock().push((shard, records.to_vec()));
        }
    }

    /// Writes the queued rows. A failure also fails every later checkpoint, so the log still has
    /// the rows when the node restarts.
    pub(super) fn write_queued_audit(&self) {
        let _writing = self.audit_queue.writing.lock();
        let queued = std::mem::take(&mut *self.audit_queue.rows.lock());
        let written =
            queued.iter().try_for_each(|(shard, records)| self.put_audit(*shard, records));
        if let Err(error) = written {
            tracing::error!(%error, "audit rows could not be stored");
        }
    }

    /// Writes rows of a shard or, for `None`, of the catalog, without syncing them.
    ///
    /// # Errors
    /// The history cannot be written.
    pub fn put_audit(
        &self,
        shard: Option<u16>,
        records: &[AuditRecord],
    ) -> Result<(), HistoryError> {
        if records.is_empty() {
            return Ok(());
        }
        self.ensure_not_corrupt()?;
        let mut batch = self.db.batch();
        self.add_audit(&mut batch, shard, records);
        self.faults.run_write(WRITE_ERROR_CONTEXT, || batch.commit())
    }

    pub(super) fn add_audit(&self, batch: &mut Batch, shard: Option<u16>, records: &[AuditRecord]) {
        for record in records {
            let Some(row) = &record.row else { continue };
            let value = [&[FORMAT], record.encode_to_vec().as_slice()].concat();
            batch.insert(&self.audit, key(shard, (row.at, row.number)), value);
        }
    }

    /// Makes the rows that have been written durable.
    ///
    /// # Errors
    /// The history cannot be written.
    pub fn sync_audit(&self) -> Result<(), HistoryError> {
        self.write_queued_audit();
        self.faults.run_write(WRITE_ERROR_CONTEXT, || self.db.sync())
    }

    /// Visits the rows strictly between two (time, number) positions, until `visit` returns false.
    ///
    /// # Errors
    /// The history cannot be read.
    pub fn visit_audit_rows(
        &self,
        shard: Option<u16>,
        (after, before): ((i64, u64), (i64, u64)),
        oldest_first: bool,
        mut visit: impl FnMut(AuditRecord) -> bool,
    ) -> Result<(), HistoryError> {
        let after = key(shard, after);
        let before = key(shard, before);
        if after >= before {
            return Ok(());
        }
        self.write_queued_audit();
        let range = (Bound::Excluded(after), Bound::Excluded(before));
        let mut rows = self.faults.run_read(READ_ERROR_CONTEXT, || Ok(self.audit.range(range)))?;
        loop {
            let next = self.faults.run_read(READ_ERROR_CONTEXT, || {
                if oldest_first { rows.next().transpose() } else { rows.next_back().transpose() }
            })?;
            let Some((_, value)) = next else { break };
            if !visit(self.decode(&value, 0)?) {
                break;
            }
        }
        Ok(())
    }

    /// The newest rows of the catalog that came from the entry at `index`, oldest first.
    pub(crate) fn catalog_audit_at(&self, index: u64) -> Result<Vec<AuditRecord>, HistoryError> {
        let mut found = Vec::new();
        self.visit_audit_rows(None, ((0, 0), (i64::MAX, 0)), false, |record| {
            let more = record.index >= index;
            found.extend((record.index == index).then_some(record));
            more
        })?;
        found.reverse();
        Ok(found)
    }

    /// Deletes a group's oldest audit rows, up to the first that has not expired. Later expired
    /// rows are kept for now, because a gap would break the hash chain.
    ///
    /// # Errors
    /// The history cannot be read or written.
    pub fn expire_audit(&self, shard: Option<u16>, now: Time) -> Result<(), HistoryError> {
        let mut batch = self.db.batch();
        self.visit_audit_rows(shard, ((0, 0), (now.0, 0)), true, |record| {
            let Some(row) = record.row.filter(|row| row.expires <= now.0) else {
                return false;
            };
            batch.remove(&self.audit, key(shard, (row.at, row.number)));
            batch.len() < MAX_EXPIRED_ROWS_PER_CHECKPOINT
        })?;
        if batch.is_empty() {
            return Ok(());
        }
        self.faults.run_write(WRITE_ERROR_CONTEXT, || batch.commit())
    }

    /// Reads the next chunk of audit rows for a transfer. Returns an empty list at the end.
    pub(super) fn next_audit_chunk(
        &self,
        rows: &mut Rows,
    ) -> Result<Vec<AuditRecord>, HistoryError> {
        let values: Vec<_> =
            self.faults.run_read(READ_ERROR_CONTEXT, || rows.take(MAX_ROWS_PER_PIECE).collect())?;
        values.iter().map(|(_, value)| self.decode(value, 0)).collect()
    }

    /// Streams the catalog's audit rows up to row number `up_to`, for a snapshot or backup.
    ///
    /// # Errors
    /// The history cannot be read.
    pub fn stream_catalog_audit(
        self: &Arc<Self>,
        up_to: u64,
    ) -> Result<CatalogAudit, HistoryError> {
        self.write_queued_audit();
        let rows = || Ok(self.audit.prefix(prefix(None)));
        Ok(CatalogAudit {
            rows: self.faults.run_read(READ_ERROR_CONTEXT, rows)?,
            store: self.clone(),
            up_to,
        })
    }

    /// Stores a piece from [`CatalogAudit`], without syncing it.
    ///
    /// # Errors
    /// The piece is malformed, or the history cannot be written.
    pub fn receive_catalog_audit(&self, piece: &[u8]) -> Result<(), String> {
        let piece = AuditRecords::decode(piece)
            .map_err(|error| format!("audit rows cannot be decoded: {error}"))?;
        self.put_audit(None, &piece.records).map_err(|error| error.to_string())
    }
}

/// The catalog's rows, as encoded `stored::AuditRecords`.
pub struct CatalogAudit {
    store: Arc<Store>,
    rows: Rows,
    up_to: u64,
}

impl HistoryPieces for CatalogAudit {
    fn next_piece(&mut self) -> Result<Option<Vec<u8>>, String> {
        let mut records =
            self.store.next_audit_chunk(&mut self.rows).map_err(|error| error.to_string())?;
        records.retain(|record| record.row.iter().all(|row| row.number <= self.up_to));
        Ok((!records.is_empty()).then(|| AuditRecords { records }.encode_to_vec()))
    }
}

#[cfg(test)]
mod tests {
    use super::chain::{append_to_chain, finalise_row};
    use super::*;
    use sojourn_proto::v1::AuditRow;

    const DAY: i64 = 86_400_000_000;

    #[test]
    fn audit_rows_expire_by_whole_days_and_a_shorter_retention_spares_older_rows() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let mut chain = Default::default();
        for (at, days) in [(1, 400), (DAY - 1, 400), (DAY, 400), (2 * DAY, 90)] {
            let mut row = AuditRow::default();
            store.keep_audit_for(days);
            finalise_row(&mut row, at, &store);
            let record = append_to_chain(&mut chain, Some(3), 1, row);
            store.put_audit(Some(3), &[record]).unwrap();
        }
        let left_on = |day: i64| {
            store.expire_audit(Some(3), Time(day * DAY)).unwrap();
            let mut numbers = Vec::new();
            let visit = |record: AuditRecord| {
                numbers.push(record.row.unwrap().number);
                true
            };
            let all = ((0, 0), (i64::MAX, 0));
            store.visit_audit_rows(Some(3), all, true, visit).unwrap();
            numbers
        };
        assert_eq!(left_on(400), [1, 2, 3, 4]);
        assert_eq!(left_on(401), [3, 4]);
        assert!(left_on(402).is_empty());
    }
}
