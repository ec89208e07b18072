//! Tracks whether each shard's stored decisions are in time order, which a
//! [lower bound](super::lower_bound) relies on. Only a time repair breaks the order: it leaves
//! decisions that a wrong clock dated in the future before others with correct times.
//!
//! New records are checked as they are written. While a shard is in order, each checkpoint notes
//! that in the `marks` keyspace (`shard u16 | 5` -> log index). The note is a local cache, and is
//! valid only if it matches the shard's mark. Without a valid one, as after an upgrade, each
//! bounded read checks a little more of the existing history.

use super::engine::Batch;
use super::store::{read_u64_be, record_key};
use super::{HistoryError, Record, Store};
use crate::wire::field;

const ERROR_CONTEXT: &str = "reading records";
const TIME_ORDER_MARK_KEY_TAG: u8 = 5;
/// How many stored values one bounded read checks.
const MAX_VALUES_CHECKED_PER_READ: usize = 1_024;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TimeOrder {
    /// The values from this customer hash and log index on have not been checked.
    UncheckedFrom(u64, u64),
    Ordered,
    Repaired,
}

pub(super) fn time_order_mark_key(shard: u16) -> [u8; 3] {
    let [high, low] = shard.to_be_bytes();
    [high, low, TIME_ORDER_MARK_KEY_TAG]
}

/// Whether an encoded `stored::Decision` has `change.rewind_to`.
fn is_time_repair(decision: &[u8]) -> bool {
    let rewind_to = field(decision, 8).and_then(|change| field(change.bytes, 50));
    rewind_to.is_ok_and(|time| time.value != 0)
}

impl Store {
    /// Whether a shard's decisions are known to be in time order. Continues the check if it is
    /// unfinished.
    pub(super) fn is_in_time_order(&self, shard: u16) -> Result<bool, HistoryError> {
        let known = self.time_order(shard)?;
        let TimeOrder::UncheckedFrom(customer, index) = known else {
            return Ok(known == TimeOrder::Ordered);
        };

        let checked = self.check_order_of_next_values(shard, customer, index)?;
        let mut orders = self.time_orders.lock();
        let current = orders.entry(shard).or_insert(known);
        // A writer or another reader may have learnt more in the meantime.
        if *current == known {
            *current = checked;
        }
        Ok(*current == TimeOrder::Ordered)
    }

    /// Looks for time repairs in records that are about to be written.
    pub(super) fn detect_time_repairs(&self, shard: u16, records: &[Record]) {
        if records.iter().any(|record| is_time_repair(&record.bytes)) {
            self.time_orders.lock().insert(shard, TimeOrder::Repaired);
        }
    }

    /// Adds the note to a checkpoint's batch, which must already hold its records.
    pub(super) fn add_time_order_mark_if_ordered(
        &self,
        batch: &mut Batch,
        shard: u16,
        up_to: u64,
    ) -> Result<(), HistoryError> {
        if self.time_order(shard)? == TimeOrder::Ordered {
            batch.insert(&self.marks, time_order_mark_key(shard), up_to.to_be_bytes());
        }
        Ok(())
    }

    fn time_order(&self, shard: u16) -> Result<TimeOrder, HistoryError> {
        let known = self.time_orders.lock().get(&shard).copied();
        if let Some(known) = known {
            return Ok(known);
        }

        let note =
            self.faults.run_read("reading marks", || self.marks.get(time_order_mark_key(shard)))?;
        let noted_index = note.map(|index| read_u64_be(&index));
        let stored_index = self.history_mark(shard)?.map(|mark| mark.up_to);
        let order = if noted_index == stored_index {
            TimeOrder::Ordered
        } else {
            TimeOrder::UncheckedFrom(0, 0)
        };
        Ok(*self.time_orders.lock().entry(shard).or_insert(order))
    }

    fn check_order_of_next_values(
        &self,
        shard: u16,
        customer: u64,
        index: u64,
    ) -> Result<TimeOrder, HistoryError> {
        let keys = record_key(shard, customer, index)..=record_key(shard, u64::MAX, u64::MAX);
        let mut values = self.faults.run_read(ERROR_CONTEXT, || Ok(self.records.range(keys)))?;
        let mut next = || self.faults.run_read(ERROR_CONTEXT, || values.next().transpose());

        let mut checked = 0;
        while let Some((key, value)) = next()? {
            if checked == MAX_VALUES_CHECKED_PER_READ {
                let index = read_u64_be(key.get(10..).unwrap_or_default());
                return Ok(TimeOrder::UncheckedFrom(self.customer_of(&key)?, index));
            }
            for record in self.records_in(&value)? {
                if is_time_repair(record?.decision) {
                    return Ok(TimeOrder::Repaired);
                }
            }
            checked += 1;
        }
        Ok(TimeOrder::Ordered)
    }
}
