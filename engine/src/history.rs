//! The history store: each customer's decision records, the receipt index, ended executions,
//! evicted customers and recent unmatched signals. History is kept until retention deletes it.
//!
//! The store is written only at checkpoints. Newer history is already durable in the log, so it is
//! buffered in memory ([`waiting`]), and reads combine both sources. A shard's *mark* is the log
//! position up to which the store is complete.

pub mod audit;
mod catalog;
mod chunk;
pub mod engine;
mod erasure;
mod expiry;
pub mod fault;
pub mod index;
pub mod lower_bound;
pub(crate) mod purge;
mod receipt_filter;
mod receipts;
pub mod receive;
pub mod scan;
mod scrub;
pub mod send;
#[cfg(test)]
mod slow_disk_tests;
pub mod store;
pub mod stream_index;
#[cfg(test)]
mod tests;
mod time_order;
#[cfg(test)]
mod transfer_tests;
mod unmatched;
pub mod verify;
pub mod waiting;

use sojourn_journey::data::time::{Span, Time};

pub use engine::SimulatedDisk;
pub use fault::HistoryError;
pub use store::Store;
pub use unmatched::UnmatchedRows;
pub use waiting::{HistoryBuffer, IndexRow, Receipts, RunKey};

/// Retention limits. The receipt index is bounded by both age and size.
#[derive(Clone, Copy, Debug)]
pub struct RetentionLimits {
    /// The deduplication window.
    pub window: Span,
    /// The maximum size of the receipt index on disk, for all shards together.
    pub bytes: u64,
    /// How long an idle customer's history is kept; `None` keeps it forever.
    pub ended: Option<Span>,
}

impl RetentionLimits {
    /// The days whose receipts are kept. Tomorrow is included, to allow for clock skew.
    pub fn retained_receipt_days(&self, now: Time) -> std::ops::RangeInclusive<u32> {
        let window = u32::try_from(self.window.0 / DAY.0).unwrap_or(u32::MAX);
        let today = day_of(now);
        today.saturating_sub(window.saturating_add(1))..=today.saturating_add(1)
    }
}

/// The number of days since the Unix epoch.
pub fn day_of(at: Time) -> u32 {
    u32::try_from(at.0 / DAY.0).unwrap_or(0)
}

const DAY: Span = Span::from_seconds(86_400);

/// One decision as it was applied.
#[derive(Clone, Debug)]
pub struct Record {
    /// The index of the log entry that holds the decision.
    pub index: u64,
    /// The decision's position within the log entry.
    pub sub: u32,
    /// The encoded `stored::Decision`, a slice of the entry.
    pub bytes: bytes::Bytes,
}

/// The deduplication key of a customer's signal (xxh3-128).
pub fn id_hash(customer: u64, source: &str, id: &str) -> u128 {
    let mut bytes = Vec::with_capacity(source.len() + id.len() + 12);
    bytes.extend_from_slice(&customer.to_be_bytes());
    bytes.extend_from_slice(&(source.len() as u32).to_be_bytes());
    bytes.extend_from_slice(source.as_bytes());
    bytes.extend_from_slice(id.as_bytes());
    xxhash_rust::xxh3::xxh3_128(&bytes)
}

/// The deduplication key of a command, which has no source.
pub fn command_hash(customer: u64, id: &str) -> u128 {
    id_hash(customer, "\u{0}command", id)
}
