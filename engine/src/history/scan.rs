//! Reads the records of many customers with one iterator, which is much cheaper than a lookup for
//! each.

use super::engine::Rows;
use super::fault::HistoryError;
use super::store::{FORMAT, Store, read_u64_be, record_key};
use crate::convert::Unreadable;
use crate::wire::fields;
use fjall::KvPair;

const ERROR_CONTEXT: &str = "reading records";
/// The maximum number of other customers' values to step over. Beyond this, seeking is cheaper.
const MAX_SKIPPED_VALUES: usize = 32;

/// A cursor over a shard's records. It may not see records written after its first read.
pub struct Scan<'a> {
    store: &'a Store,
    shard: u16,
    /// The iterator, and the last customer that was requested.
    rows: Option<(Rows, u64)>,
    /// The first value that belongs to a later customer, if there is one.
    ahead: Option<KvPair>,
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
        Scan { store: self, shard, rows: None, ahead: None }
    }
}

impl Scan<'_> {
    /// Visits the records of a customer hash in log order.
    ///
    /// # Errors
    /// They cannot be read, or `visit` fails.
    pub fn visit_records<E: From<HistoryError>>(
        &mut self,
        customer: u64,
        mut visit: impl FnMut(ScannedRecord<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        self.move_to(customer)?;
        while let Some((_, value)) = self.ahead.take_if(|row| customer_of(row) == customer) {
            let Some((&FORMAT, packed)) = value.split_first() else {
                let why = "found records in an unknown format".to_owned();
                return Err(self.store.damage_error(why).into());
            };
            for record in fields(packed) {
                let record = record.and_then(|record| unpack(record.bytes));
                visit(record.map_err(|error| self.store.damage_error(error.to_string()))?)?;
            }
            self.advance()?;
        }
        Ok(())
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
        let keys = record_key(self.shard, customer, 0)..=record_key(self.shard, u64::MAX, u64::MAX);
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
