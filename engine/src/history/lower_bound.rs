//! Finds where a customer's history reaches a given time, so that a question about a recent period
//! can skip everything before it.
//!
//! Nothing in a decision is dated later than the decision itself, and a record's decisions are in
//! time order unless the shard has had a time repair (`time_order`). A search can therefore
//! start at the newest decision, and stop at the first that was made before the period.

use super::scan::ScannedRecord;
use super::store::record_key;
use super::{HistoryError, Store};
use crate::convert::Unreadable;
use crate::wire::{field, fields};
use fjall::UserValue;
use sojourn_journey::data::time::Time;

const ERROR_CONTEXT: &str = "reading records";
/// A search keeps the values that it reads up to this total size.
const MAX_KEPT_BYTES: usize = 256 << 10;

// Protobuf field numbers in `stored::Decision`.
const DECIDED_AT_FIELD: u32 = 5;
const OCCURRED_FIELD: u32 = 6;
const CAUSE_FIELD: u32 = 7;
const PARTS_FIELD: u32 = 9;
// In `stored::Cause`.
const SIGNAL_FIELD: u32 = 1;
const TIMER_FIELD: u32 = 2;
// In `v1::Signal`.
const IS_IMPORTED_HISTORY_FIELD: u32 = 10;
// In `stored::Part`.
const EVENTS_FIELD: u32 = 5;
const IMPORTED_AT_FIELD: u32 = 7;

/// Whether everything in an encoded decision is dated before `time`. Imported history counts by its
/// own dates. A late live signal counts by its arrival, because that is when it takes effect.
///
/// # Errors
/// The decision is malformed.
pub fn is_decision_older_than(decision: &[u8], time: Time) -> Result<bool, Unreadable> {
    for found in fields(decision) {
        let found = found?;
        let is_recent = match found.number {
            DECIDED_AT_FIELD if found.value.cast_signed() < time.0 => return Ok(true),
            OCCURRED_FIELD => found.value.cast_signed() >= time.0,
            CAUSE_FIELD => !may_be_imported(found.bytes)?,
            PARTS_FIELD => has_live_or_recent_events(found.bytes, time)?,
            _ => false,
        };
        if is_recent {
            return Ok(false);
        }
    }
    // Protobuf omits a time of zero, which the loop therefore cannot have compared.
    Ok(time.0 > 0)
}

/// Whether an encoded cause is an imported signal, or a timer, which such a signal may have armed.
fn may_be_imported(cause: &[u8]) -> Result<bool, Unreadable> {
    Ok(match fields(cause).next().transpose()? {
        Some(kind) if kind.number == SIGNAL_FIELD => {
            field(kind.bytes, IS_IMPORTED_HISTORY_FIELD)?.value != 0
        }
        Some(kind) => kind.number == TIMER_FIELD,
        None => false,
    })
}

fn has_live_or_recent_events(part: &[u8], since: Time) -> Result<bool, Unreadable> {
    let mut has_events = false;
    for found in fields(part) {
        let found = found?;
        if found.number == IMPORTED_AT_FIELD {
            return Ok(found.value.cast_signed() >= since.0);
        }
        has_events |= found.number == EVENTS_FIELD;
    }
    Ok(has_events)
}

/// Whether the owner made an encoded decision before `time`.
pub(super) fn was_decided_before(decision: &[u8], time: Time) -> Result<bool, Unreadable> {
    Ok(field(decision, DECIDED_AT_FIELD)?.value.cast_signed() < time.0)
}

/// The place in a customer's stored history before which every decision [`is_decision_older_than`]
/// a time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct HistoryStartPosition {
    /// The log index of the first decision to read.
    pub index: u64,
    /// The log index in the key of the value that holds it.
    pub key_index: u64,
}

/// The result of a search for a period in a customer's stored history.
#[derive(Default)]
pub(super) struct FoundPeriod {
    pub start: HistoryStartPosition,
    /// The values from `start` on, newest first, if the search has kept all of them.
    pub values: Option<Vec<UserValue>>,
}

/// A predicate on an encoded decision.
pub(crate) type DecisionPredicate<'a> = &'a dyn Fn(&[u8]) -> Result<bool, Unreadable>;

impl Store {
    /// Finds where a customer's stored history reaches `since`; `None` if all of it is older. On a
    /// shard whose decisions may be out of time order, this is the start of the history.
    pub(crate) fn find_period_start(
        &self,
        shard: u16,
        customer: u64,
        since: Time,
    ) -> Result<Option<HistoryStartPosition>, HistoryError> {
        Ok(self.find_period(shard, customer, since)?.map(|period| period.start))
    }

    /// Like [`Store::find_period_start`], but also returns what it has read of the period.
    pub(super) fn find_period(
        &self,
        shard: u16,
        customer: u64,
        since: Time,
    ) -> Result<Option<FoundPeriod>, HistoryError> {
        // The iterator is a snapshot. Open it first, so that it holds no repair that is written
        // after the check.
        let keys = record_key(shard, customer, 0)..=record_key(shard, customer, u64::MAX);
        let mut values = self.faults.run_read(ERROR_CONTEXT, || Ok(self.records.range(keys)))?;
        if !self.is_in_time_order(shard)? {
            return Ok(Some(FoundPeriod::default()));
        }

        let damaged = |error: Unreadable| self.damage_error(error.to_string());
        let mut previous =
            || self.faults.run_read(ERROR_CONTEXT, || values.next_back().transpose());
        let mut start = None;
        let mut kept = Vec::new();
        let mut read_bytes = 0;
        let mut read_count = 0;
        let mut needed_count = 0;
        while let Some((_, value)) = previous()? {
            read_count += 1;
            read_bytes += value.len();
            if read_bytes <= MAX_KEPT_BYTES {
                kept.push(value.clone());
            }

            let mut oldest: Option<ScannedRecord<'_>> = None;
            for record in self.records_in(&value)? {
                let record = record?;
                let key_index = oldest.get_or_insert(record).position.0;
                if !is_decision_older_than(record.decision, since).map_err(damaged)? {
                    start = Some(HistoryStartPosition { index: record.position.0, key_index });
                    needed_count = read_count;
                    break;
                }
            }

            if let Some(oldest) = oldest
                && was_decided_before(oldest.decision, since).map_err(damaged)?
            {
                break;
            }
        }

        kept.truncate(needed_count);
        let kept = (kept.len() == needed_count).then_some(kept);
        Ok(start.map(|start| FoundPeriod { start, values: kept }))
    }

    /// The log index of a customer's last stored decision that passes `test`.
    pub(crate) fn last_decision_index_where(
        &self,
        shard: u16,
        customer: u64,
        test: DecisionPredicate<'_>,
    ) -> Result<Option<u64>, HistoryError> {
        let keys = record_key(shard, customer, 0)..=record_key(shard, customer, u64::MAX);
        let mut values = self.faults.run_read(ERROR_CONTEXT, || Ok(self.records.range(keys)))?;
        let mut previous =
            || self.faults.run_read(ERROR_CONTEXT, || values.next_back().transpose());
        while let Some((_, value)) = previous()? {
            let records = self.records_in(&value)?.collect::<Result<Vec<_>, _>>()?;
            for record in records.iter().rev() {
                if test(record.decision).map_err(|error| self.damage_error(error.to_string()))? {
                    return Ok(Some(record.position.0));
                }
            }
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests;
