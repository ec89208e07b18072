//! Tells a replica's in-memory indexes which customers change. Indexes are neither replicated nor
//! stored, and they are dropped when a snapshot replaces the shard's state.

use std::any::Any;

/// Implemented by a replica's in-memory indexes, to be told when a customer changes.
pub trait Observer: Any + Send + Sync {
    /// Notes a decision about a customer. This runs under the shard's lock, so it must not wait for
    /// a query.
    fn changed(&self, hash: u64, is_erased: bool);
}
