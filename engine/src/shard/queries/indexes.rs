//! Tells a replica's in-memory indexes which customers change. Indexes are neither replicated nor stored, and they end with
//! the state that they were read from.

use std::any::Any;

/// The indexes of a replica.
pub trait Observer: Any + Send + Sync {
    /// Notes a decision about a customer. This runs under the shard's lock, so it must not wait for a query.
    fn changed(&self, hash: u64, is_erased: bool);
}
