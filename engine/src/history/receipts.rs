//! The receipt index, which maps a signal's ID to its record. Each day has its own keyspace, so
//! expiry only has to drop a keyspace.

use super::RetentionLimits;
use super::engine::Space;
use super::fault::HistoryError;
use super::store::{RECEIPT_KEYSPACE_PREFIX, Store, options, read_u32_be, read_u64_be};
use super::waiting::{Receipts, RecordPosition};
use sojourn_cluster::blocking::block_in_place;
use sojourn_journey::data::time::Time;
use std::collections::VecDeque;
use std::sync::atomic::Ordering;

impl Store {
    pub(super) fn write_receipts(
        &self,
        shard: u16,
        day: u32,
        receipts: &Receipts,
    ) -> Result<(), HistoryError> {
        if receipts.is_empty() {
            return Ok(());
        }
        let keyspace = self.day_keyspace(day)?;
        self.receipt_filters.add(shard, receipts.keys().copied());
        let mut sorted: Vec<_> = receipts.iter().collect();
        sorted.sort_unstable();
        // Receipts are committed before the records that they point to. If a crash loses those
        // records, replaying the log restores them.
        let mut batch = self.db.batch();
        for (hash, (index, sub)) in sorted {
            let mut value = [0u8; 12];
            value[..8].copy_from_slice(&index.to_be_bytes());
            value[8..].copy_from_slice(&sub.to_be_bytes());
            batch.insert(&keyspace, receipt_key(shard, *hash), value);
        }
        self.faults.run_write("writing receipts", || batch.commit())
    }

    /// Returns a day's keyspace. Creating one takes about a dozen syncs, during which lookups
    /// continue.
    pub(super) fn day_keyspace(&self, day: u32) -> Result<Space, HistoryError> {
        if let Some(keyspace) = self.existing_day(day) {
            return Ok(keyspace);
        }

        let mut names = self.names.lock();
        // Another shard's checkpoint may have created it while this one waited.
        if let Some(keyspace) = self.existing_day(day) {
            return Ok(keyspace);
        }

        let name = day_keyspace_name(day);
        let keyspace = self
            .faults
            .run_write("starting a day of receipts", || self.db.open_keyspace(&name, options))?;
        names.insert(name);
        self.faults.write_keyspace_list(&names)?;

        self.days.lock().insert(day, keyspace.clone());
        Ok(keyspace)
    }

    pub(super) fn existing_day(&self, day: u32) -> Option<Space> {
        self.days.lock().get(&day).cloned()
    }

    /// Deletes the receipts from before the deduplication window, and the oldest days while the
    /// index is too large. Also deletes the shard's expired history and unmatched signals.
    pub fn expire(&self, shard: u16, now: Time, keep: RetentionLimits) -> Result<(), HistoryError> {
        self.expire_receipts(*keep.retained_receipt_days(now).start())?;

        let bytes = self.measure_receipts();
        let oldest = {
            let days = self.days.lock();
            days.keys().next().filter(|_| days.len() > 1).copied()
        };
        if let Some(oldest) = oldest.filter(|_| bytes > keep.bytes) {
            tracing::error!(
                bytes,
                limit = keep.bytes,
                "shortening the deduplication window by a day, because the receipt index exceeds limits.dedup_bytes; \
                 older duplicates will not be detected"
            );
            self.shortened.fetch_add(1, Ordering::Relaxed);
            self.expire_receipts(oldest + 1)?;
            self.measure_receipts();
        }

        self.delete_erased_customers(shard)?;
        self.delete_expired(shard)?;
        self.expire_audit(Some(shard), now)?;
        self.expire_stream_entries(shard, now)?;
        self.expire_unmatched(shard, now)
    }

    /// The size of the receipt index on disk when it was last measured, which every checkpoint
    /// does. The status reports this, so it must not wait for the disk.
    pub fn receipt_bytes(&self) -> u64 {
        self.receipt_bytes.load(Ordering::Relaxed)
    }

    pub(super) fn measure_receipts(&self) -> u64 {
        let bytes = self.day_keyspaces().iter().map(|(_, day)| day.disk_bytes()).sum();
        self.receipt_bytes.store(bytes, Ordering::Relaxed);
        bytes
    }

    /// How many times the deduplication window was shortened by a day to save space.
    pub fn dedup_window_reductions(&self) -> u64 {
        self.shortened.load(Ordering::Relaxed)
    }

    /// Drops the days before `first_kept`.
    pub(super) fn expire_receipts(&self, first_kept: u32) -> Result<(), HistoryError> {
        // Most checkpoints have nothing to drop, and need not wait for a day that is being created.
        if self.days.lock().range(..first_kept).next().is_none() {
            return Ok(());
        }

        let mut names = self.names.lock();
        let dropped = {
            let mut days = self.days.lock();
            let kept = days.split_off(&first_kept);
            std::mem::replace(&mut *days, kept)
        };
        if dropped.is_empty() {
            return Ok(());
        }

        for day in dropped.keys() {
            names.remove(&day_keyspace_name(*day));
        }
        self.faults.write_keyspace_list(&names)?;

        for (_, old) in dropped {
            self.faults.run_write("dropping a day of receipts", || self.db.drop_space(old))?;
        }
        Ok(())
    }

    /// Finds the position of a signal's record, searching the newest day first.
    pub fn receipt_position(
        &self,
        shard: u16,
        hash: u128,
    ) -> Result<Option<RecordPosition>, HistoryError> {
        if self.receipt_filters.rules_out(shard, hash) {
            return Ok(None);
        }
        let days: Vec<Space> = self.days.lock().values().rev().cloned().collect();
        if days.is_empty() {
            return Ok(None);
        }
        // Leave the worker once for all days, instead of once for each.
        block_in_place(|| self.find_receipt(days, shard, hash))
    }

    fn find_receipt(
        &self,
        days: Vec<Space>,
        shard: u16,
        hash: u128,
    ) -> Result<Option<RecordPosition>, HistoryError> {
        for keyspace in days {
            let found = self
                .faults
                .run_read("reading receipts", || keyspace.get(receipt_key(shard, hash)))?;
            if let Some(value) = found
                && let Ok(bytes) = <[u8; 12]>::try_from(value.as_ref())
            {
                let (index, sub) = bytes.split_at(8);
                return Ok(Some((read_u64_be(index), read_u32_be(sub))));
            }
        }
        Ok(None)
    }

    /// Each day's receipt keyspace, oldest first.
    pub(super) fn day_keyspaces(&self) -> VecDeque<(u32, Space)> {
        let days = self.days.lock();
        days.iter().map(|(day, of)| (*day, of.clone())).collect()
    }
}

fn day_keyspace_name(day: u32) -> String {
    format!("{RECEIPT_KEYSPACE_PREFIX}{day}")
}

pub(super) fn receipt_key(shard: u16, hash: u128) -> [u8; 18] {
    let mut key = [0u8; 18];
    key[..2].copy_from_slice(&shard.to_be_bytes());
    key[2..].copy_from_slice(&hash.to_be_bytes());
    key
}
