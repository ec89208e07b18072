//! Releases a scheduler's concurrency permit as soon as every input that it sent under that permit
//! has been decided.

use parking_lot::Mutex;
use std::sync::Arc;
use tokio::sync::{Notify, OwnedSemaphorePermit};

/// A permit that a group of scheduled inputs share through an `Arc`. Each input drops its reference
/// once it is decided, and the last one releases the permit.
pub(crate) struct SharedSchedulerPermit {
    permit: Mutex<Option<OwnedSemaphorePermit>>,
    ended: Arc<Notify>,
}

impl SharedSchedulerPermit {
    /// Wraps `permit`. `ended` is notified when the last reference is dropped.
    pub(crate) fn new(
        permit: OwnedSemaphorePermit,
        ended: Arc<Notify>,
    ) -> Arc<SharedSchedulerPermit> {
        let permit = Mutex::new(Some(permit));
        Arc::new(SharedSchedulerPermit { permit, ended })
    }

    /// Releases the permit now, without waiting for the inputs.
    pub(crate) fn release(&self) {
        *self.permit.lock() = None;
    }
}

impl Drop for SharedSchedulerPermit {
    fn drop(&mut self) {
        self.release();
        self.ended.notify_one();
    }
}
