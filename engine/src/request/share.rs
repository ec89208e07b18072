//! Lets the inputs that a scheduler sends in one turn end that turn as soon as they have all been decided.

use parking_lot::Mutex;
use std::sync::Arc;
use tokio::sync::{Notify, OwnedSemaphorePermit};

/// A handle that each input of a scheduler's turn holds until it is decided. The turn ends when the last handle is dropped.
pub(crate) struct Share {
    permit: Mutex<Option<OwnedSemaphorePermit>>,
    ended: Arc<Notify>,
}

impl Share {
    /// Holds a turn's permit, and notifies `ended` when it is dropped.
    pub(crate) fn new(permit: OwnedSemaphorePermit, ended: Arc<Notify>) -> Arc<Share> {
        let permit = Mutex::new(Some(permit));
        Arc::new(Share { permit, ended })
    }

    /// Returns the permit without waiting for the inputs.
    pub(crate) fn release(&self) {
        *self.permit.lock() = None;
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.release();
        self.ended.notify_one();
    }
}
