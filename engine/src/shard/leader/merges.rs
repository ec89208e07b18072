//! An owner's in-memory view of its shard's merges: whether a backup has paused them, and which
//! ones are waiting.

use crate::decision_id::DecisionId;
use crate::request::CustomerKey;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::Instant;

/// Tracks one shard's merges in progress.
#[derive(Default)]
pub struct MergeTracker {
    paused_until: Mutex<Option<Instant>>,
    last_step: Mutex<Option<DecisionId>>,
    /// When this owner began to send each frozen record's offer.
    offered: Mutex<HashMap<CustomerKey, Instant>>,
}

impl MergeTracker {
    /// Stops new steps from being decided until [`MergeTracker::resume`], for at most
    /// [`crate::limits::MAX_MERGE_PAUSE`].
    pub fn pause(&self) {
        *self.paused_until.lock() = Some(Instant::now() + crate::limits::MAX_MERGE_PAUSE);
    }

    pub fn resume(&self) {
        *self.paused_until.lock() = None;
    }

    pub fn is_paused(&self) -> bool {
        let until = *self.paused_until.lock();
        until.is_some_and(|until| until > Instant::now())
    }

    /// Records the decision of the latest merge step, so that a backup can wait until it is
    /// applied.
    pub(crate) fn record_step(&self, step: Option<DecisionId>) {
        *self.last_step.lock() = step;
    }

    /// The decision of the latest merge step that was proposed.
    pub(crate) fn last_step(&self) -> Option<DecisionId> {
        *self.last_step.lock()
    }

    /// The number of records that have waited longer than `limit` for their merge to finish.
    pub fn count_stuck(&self, limit: Duration) -> usize {
        let offered = self.offered.lock();
        offered.values().filter(|at| at.elapsed() > limit).count()
    }

    /// Counts a frozen record towards [`Self::count_stuck`] until the returned guard is dropped.
    pub(crate) fn track_pending(&self, record: &CustomerKey) -> PendingMergeGuard<'_> {
        self.offered.lock().insert(record.clone(), Instant::now());
        let record = record.clone();
        PendingMergeGuard { merges: self, record }
    }
}

/// The guard that [`MergeTracker::track_pending`] returns.
pub(crate) struct PendingMergeGuard<'a> {
    merges: &'a MergeTracker,
    record: CustomerKey,
}

impl Drop for PendingMergeGuard<'_> {
    fn drop(&mut self) {
        self.merges.offered.lock().remove(&self.record);
    }
}
