//! Scans a shard's customers, including evicted ones, for their links and conflicts.

use crate::shard::queries::read::{ReadError, Replica};
use crate::shard::queries::scan::{self, RecordDetail};
use crate::shard::replica::customer::{CustomerState, customer_of};
use crate::shard::replica::link_record::RecordState;
use crate::shard::replica::state::Lookup;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::Identifier;
use std::ops::ControlFlow;
use std::sync::Arc;

/// Whether an identifier is known not to have been merged into another customer. Returns false for
/// an evicted record rather than read the disk.
///
/// # Errors
/// The record cannot be read.
pub fn is_own_key(
    replica: &impl Replica,
    workspace: &str,
    identifier: &Identifier,
) -> Result<bool, ReadError> {
    let hash = customer_hash(workspace, identifier);
    let look = replica.state().lock().lookup(hash)?;
    Ok(match look {
        Lookup::Absent => true,
        Lookup::InMemory(bucket) => customer_of(&bucket, workspace, identifier)
            .is_none_or(|record| record.linking.state == RecordState::Customer),
        Lookup::Evicted { .. } => false,
    })
}

/// Visits a workspace's customers in hash order, starting after the hash `after`. Returns the hash
/// to continue after if `visit` stopped the scan or `is_late` returned true. This blocks while it
/// reads from disk.
///
/// # Errors
/// A customer cannot be read.
pub fn for_each_customer(
    replica: &impl Replica,
    workspace: &str,
    after: Option<u64>,
    is_late: impl Fn() -> bool,
    mut visit: impl FnMut(u64, &Arc<Customer>) -> ControlFlow<()>,
) -> Result<Option<u64>, ReadError> {
    for_each_record(replica, workspace, after, is_late, |hash, record| {
        Ok(visit(hash, &record.customer))
    })
}

/// Like [`for_each_customer`], with each customer's whole state.
///
/// # Errors
/// A customer cannot be read, or `visit` fails.
pub fn for_each_record(
    replica: &impl Replica,
    workspace: &str,
    after: Option<u64>,
    is_late: impl Fn() -> bool,
    mut visit: impl FnMut(u64, &CustomerState) -> Result<ControlFlow<()>, ReadError>,
) -> Result<Option<u64>, ReadError> {
    let Some(first) = after.map_or(Some(0), |hash| hash.checked_add(1)) else {
        return Ok(None);
    };
    for found in scan::buckets(replica, first..=u64::MAX, RecordDetail::Whole) {
        let (hash, records) = found?;
        let mut stop = is_late();
        for record in records.iter().filter(|r| r.workspace == workspace) {
            stop |= visit(hash, record)?.is_break();
        }
        if stop {
            return Ok(Some(hash));
        }
    }
    Ok(None)
}
