//! Decides when an evicted customer's history has passed the retention period.
//!
//! The customer's record is kept, because it holds attributes such as `unsubscribed` and the run
//! numbers that re-entry and idempotency keys depend on. Each replica deletes its own copy of the
//! history (`history::expiry`).

use crate::shard::leader::context::ShardContext;
use crate::shard::replica::customer::{Bucket, CustomerState, pack, unpack};
use bytes::Bytes;

/// An evicted bucket's customer, if their history has passed the retention period.
pub(crate) fn expired_customer<'a>(
    context: &ShardContext,
    bucket: &'a Bucket,
) -> Option<&'a CustomerState> {
    let [customer] = bucket.as_slice() else { return None };
    let retention = context.retention?;
    // `last_at` is the time of the eviction, when the customer had already been idle for at least
    // one deduplication window.
    let idle = context.env.clock.now().since(customer.last_at).0 + context.dedup_window.0;
    let has_history = !customer.recent.is_empty();
    (has_history && idle > retention.0 && !context.view().suspended).then_some(customer)
}

/// The packed record that remains, if the customer's history has passed the retention period.
pub fn record_after_expiry(context: &ShardContext, packed: &[u8]) -> Option<Bytes> {
    let mut customer = expired_customer(context, &unpack(packed).ok()?)?.without_trace();
    customer.recent.clear();
    customer.recent_overflowed = false;
    Some(pack(&vec![customer]).into())
}
