//! Reads the records of many customers with one iterator, which is much cheaper than a lookup for
//! each.

use super::engine::Rows;
use super::fault::HistoryError;
use super::lower_bound::was_decided_before;
use super::store::{FORMAT, Store, read_u64_be, record_key};
use crate::convert::Unreadable;
use crate::wire::fields;
use fjall::KvPair;
use sojourn_journey::data::time::Time;
use std::sync::atomic::Ordering::Relaxed;

const ERROR_CONTEXT: &str = "reading records";
/// The maximum number of other customers' values to step over. Beyond this, seeking is cheaper.
const MAX_SKIPPED_VALUES: usize = 32;
/// Searching for the start of a customer's period costs about as much as reading this many records.
const RECORDS_PER_SEARCH: usize = 48;
/// The number of customers from which a scan first estimates the length of their histories.
const MIN_SAMPLED_CUSTOMERS: usize = 2;

/// A cursor over a shard's records. It may not see records written after its first read.
pub struct Scan<'a> {
    store: &'a Store,
    shard: u16,
    /// The iterator, and the last customer that was requested.
    rows: Option<(Rows, u64)>,
    /// The first value that belongs to a later customer, if there is one.
    ahead: Option<KvPair>,
    /// The customers that were read in full although a search was allowed, and their records that
    /// it would have skipped.
    sampled_customers: usize,
    skippable_records: usize,
}

/// A record that is borrowed from the store.
#[derive(Clone, Copy, Default)]
pub struct ScannedRecord<'a> {
    /// The log index of the record's entry, and its position within the entry.
    pub position: (u64, u32),
    /// The encoded `stored::Decision`.
    pub decision: &'a [u8],
}

impl Store {
    /// Starts a scan. Customers can be requested in any order, but ascending hashes are fastest.
    pub fn scan(&self, shard: u16) -> Scan<'_> {
        Scan {
            store: self,
            shard,
            rows: None,
            ahead: None,
            sampled_customers: 0,
            skippable_records: 0,
        }
    }

    /// How many stored records scans have visited since the store was opened.
    pub fn scanned_record_count(&self) -> u64 {
        self.scanned_records.load(Relaxed)
    }

    /// The records in a stored value, in log order.
    pub(super) fn records_in<'a>(
        &'a self,
        value: &'a [u8],
    ) -> Result<impl Iterator<Item = Result<ScannedRecord<'a>, HistoryError>>, HistoryError> {
        let Some((&FORMAT, packed)) = value.split_first() else {
            return Err(self.damage_error("found records in an unknown format".to_owned()));
        };
        Ok(fields(packed).map(move |record| {
            let record = record.and_then(|record| unpack(record.bytes));
            record.map_err(|error| self.damage_error(error.to_string()))
        }))
    }
}

impl Scan<'_> {
    /// Visits the records of a customer hash in log order. With `since`, it skips the history
    /// before that time if histories are long enough for this to be faster.
    ///
    /// # Errors
    /// They cannot be read, or `visit` fails.
    pub fn visit_records<E: From<HistoryError>>(
        &mut self,
        customer: u64,
        since: Option<Time>,
        mut visit: impl FnMut(ScannedRecord<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let store = self.store;
        if let Some(since) = since
            && self.has_long_histories()
            && store.is_in_time_order(self.shard)?
        {
            // The iterator falls behind, and stepping on from there would read old history.
            self.rows = None;
            self.ahead = None;
            let Some(period) = store.find_period(self.shard, customer, since)? else {
                return Ok(());
            };
            // Seeking would find the same values again, and then read the next customer's oldest.
            if let Some(values) = period.values {
                let mut oldest_first = values.iter().rev();
                return oldest_first
                    .try_for_each(|value| self.visit_value(value, Some(since), &mut visit));
            }
            self.seek(customer, period.start.key_index)?;
        } else {
            self.sampled_customers += usize::from(since.is_some());
            self.move_to(customer)?;
        }

        while let Some((_, value)) = self.ahead.take_if(|row| customer_of(row) == customer) {
            self.visit_value(&value, since, &mut visit)?;
            self.advance()?;
        }
        Ok(())
    }

    fn visit_value<E: From<HistoryError>>(
        &mut self,
        value: &[u8],
        since: Option<Time>,
        visit: &mut impl FnMut(ScannedRecord<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let store = self.store;
        let mut visited = 0;
        for record in store.records_in(value)? {
            let record = record?;
            let is_before = |time| matches!(was_decided_before(record.decision, time), Ok(true));
            self.skippable_records += usize::from(since.is_some_and(is_before));
            visited += 1;
            visit(record)?;
        }
        store.scanned_records.fetch_add(visited, Relaxed);
        Ok(())
    }

    fn has_long_histories(&self) -> bool {
        self.sampled_customers >= MIN_SAMPLED_CUSTOMERS
            && self.skippable_records > self.sampled_customers * RECORDS_PER_SEARCH
    }

    fn move_to(&mut self, customer: u64) -> Result<(), HistoryError> {
        if let Some((_, last)) = &mut self.rows
            && std::mem::replace(last, customer) < customer
        {
            for _ in 0..MAX_SKIPPED_VALUES {
                let ahead = self.ahead.as_ref();
                if ahead.is_none_or(|row| customer_of(row) >= customer) {
                    return Ok(());
                }
                self.advance()?;
            }
        }
        self.seek(customer, 0)
    }

    /// Moves to a customer's first value whose key has at least this log index.
    fn seek(&mut self, customer: u64, index: u64) -> Result<(), HistoryError> {
        let keys =
            record_key(self.shard, customer, index)..=record_key(self.shard, u64::MAX, u64::MAX);
        let open = || Ok(self.store.records.range(keys));
        self.rows = Some((self.store.faults.run_read(ERROR_CONTEXT, open)?, customer));
        self.advance()
    }

    fn advance(&mut self) -> Result<(), HistoryError> {
        if let Some((rows, _)) = &mut self.rows {
            self.ahead = self.store.faults.run_read(ERROR_CONTEXT, || rows.next().transpose())?;
        }
        Ok(())
    }
}

fn customer_of((key, _): &KvPair) -> u64 {
    read_u64_be(key.get(2..10).unwrap_or_default())
}

/// Reads a `stored::PackedRecord`.
fn unpack(record: &[u8]) -> Result<ScannedRecord<'_>, Unreadable> {
    let mut found = ScannedRecord::default();
    for field in fields(record) {
        let field = field?;
        match field.number {
            1 => found.position.0 = field.value,
            2 => found.position.1 = field.value as u32,
            3 => found.decision = field.bytes,
            _ => {}
        }
    }
    Ok(found)
}
